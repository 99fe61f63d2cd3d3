/** @module The cells that all tables of messages share. */
import { useSignal } from "@preact/signals";
import type { TableProps } from "../../view/data/layout-parts.tsx";
import type { Message } from "./queue-api.ts";

const PREVIEW_LENGTH_MAX = 400;

const HIDDEN = <span class="soft">Hidden</span>;

/** The first columns of every table of messages. */
export const MESSAGE_COLUMNS: TableProps<Message>["columns"] = {
  ID: ({ id }) => <code class="id">{id}</code>,
  Message: ({ payload, key, redacted }) =>
    redacted ? (
      HIDDEN
    ) : (
      <>
        <Payload of={payload} />
        {key && <small>Key: {key}</small>}
      </>
    ),
};

export function describeNoError(isRedacted: boolean | undefined) {
  return isRedacted ? HIDDEN : "None reported";
}

function Payload({ of }: { readonly of: unknown }) {
  const isExpanded = useSignal(false);
  const text = JSON.stringify(of);
  return (
    <>
      <code>{isExpanded.value ? text : formatPayloadPreview(of)}</code>
      {text.length > PREVIEW_LENGTH_MAX && (
        <div>
          <button
            type="button"
            class="action"
            onClick={() => (isExpanded.value = !isExpanded.value)}
          >
            {isExpanded.value ? "Show less" : "Show all"}
          </button>
        </div>
      )}
    </>
  );
}

export function formatPayloadPreview(payload: unknown): string {
  const text = JSON.stringify(payload);
  return text.length > PREVIEW_LENGTH_MAX ? `${text.slice(0, PREVIEW_LENGTH_MAX)} …` : text;
}

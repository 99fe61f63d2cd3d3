/** @module One value and its actions. A change applies only if the stored value is still the one shown. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { formatCount } from "../../../../shared/kernel/format-count.ts";
import { formatDuration } from "../format.ts";
import { Command } from "./command-button.tsx";
import type { Field } from "./command-form.tsx";
import { describeConflict, throwOnConflict } from "./conflicts.ts";
import type { LoadResult } from "./data-loader.tsx";
import { displayName } from "./display-name.ts";
import { formatValue, JSON_TOKEN, restoreOriginalFormat } from "./format-value.ts";
import { type KeyTimer, parseTimer } from "./key-timer.tsx";
import { attachMetadata, splitMetadata } from "./kv-metadata.ts";
import { Facts, formatTime } from "./layout-parts.tsx";

export interface Value {
  readonly bytes: Uint8Array;
  readonly type: string;
  readonly version: string;
  /** The expiry time, by `performance.now()`. */
  readonly expiresAtMs: number | undefined;
  readonly timer: KeyTimer | undefined;
}

/** Builds a value from a response that has just arrived. */
export function toValue(bytes: Uint8Array, response: Response): Value {
  const { headers } = response;
  const leftMs = headers.get("Kv-Expires-In-Ms");
  return {
    bytes,
    type: headers.get("Content-Type") ?? "application/octet-stream",
    // A proxy that compresses the response puts `W/` before the quotes.
    version: headers.get("ETag")?.split('"')[1] ?? "",
    expiresAtMs: leftMs === null ? undefined : performance.now() + Number(leftMs),
    timer: parseTimer(response),
  };
}

type Condition = { readonly "If-Match": string };

export interface ValueEditorProps {
  readonly name: string;
  readonly value: Value;
  readonly placement: ComponentChildren;
  readonly put: (
    text: string,
    headers: Condition,
    query: { readonly ttlMs?: number },
  ) => Promise<LoadResult<unknown>>;
  readonly remove: (headers: Condition) => Promise<LoadResult<unknown>>;
  /** Additional buttons. */
  readonly children?: ComponentChildren;
}

const DISPLAY_LENGTH_MAX = 20_000;
const CONFLICT_MESSAGE = describeConflict("this value");

export function ValueEditor({ name, value, placement, put, remove, children }: ValueEditorProps) {
  const { type, version, expiresAtMs, timer } = value;
  const { bytes, metadata, isDamaged } = splitMetadata(value.bytes, type);
  const { kind, text } = formatValue(bytes, type);
  const condition = { "If-Match": `"${version}"` };
  const remainingTtl = () =>
    expiresAtMs === undefined
      ? {}
      : { ttlMs: Math.max(1, Math.round(expiresAtMs - performance.now())) };
  const { ttlMs } = remainingTtl();
  const kept = ["content type", ttlMs && "expiry", timer && "timer"].filter(
    (one) => typeof one === "string",
  );
  const visibleText = text.slice(0, DISPLAY_LENGTH_MAX);
  const fields: Record<string, Field> = {
    text: { label: "Value", value: text, kind: "lines", isOptional: true },
    ...(metadata !== undefined && {
      metadata: { label: "Metadata (JSON)", value: metadata, kind: "lines" },
    }),
  };
  const save = (texts: (field: string) => string) => {
    const edited = restoreOriginalFormat(texts("text"), bytes, type);
    const body = metadata === undefined ? edited : attachMetadata(edited, texts("metadata"));
    return throwOnConflict(CONFLICT_MESSAGE, put(body, condition, remainingTtl()));
  };
  return (
    <>
      {isDamaged && (
        <p class="problem">
          The metadata is damaged, so kvNamespace can neither read nor list this key. Edit or delete
          it.
        </p>
      )}
      <figure class="value">
        <figcaption>
          <span>
            <b>{kind === "bytes" ? "binary" : kind}</b>, {formatCount(bytes.length, "byte")}
          </span>
          <Copy key={version} bytes={bytes} isText={kind !== "bytes"} />
        </figcaption>
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need it to scroll the value. */}
        <pre tabIndex={0}>
          {kind === "JSON" ? highlightJson(visibleText) : visibleText}
          {visibleText !== text && <small> … Copy it to see the rest.</small>}
        </pre>
      </figure>
      <div class="actions">
        {kind !== "bytes" && (
          <Command
            label="Edit"
            description={`Replaces the value of ${name}, and keeps its ${new Intl.ListFormat("en").format(kept)}.`}
            fields={fields}
            button="Save"
            run={save}
            done={`${name} is saved.`}
          />
        )}
        {children}
        <Command
          label="Delete"
          isHarmful
          description={`${name} will be deleted${timer ? ", and its timer canceled" : ""}. This cannot be undone.`}
          run={() => throwOnConflict(CONFLICT_MESSAGE, remove(condition))}
          done={`${name} is deleted.`}
          closes
        />
      </div>
      <Facts
        of={{
          Metadata: metadata !== undefined && <code>{metadata}</code>,
          Expires:
            ttlMs === undefined
              ? "never"
              : `in ${formatDuration(ttlMs)}: ${formatTime(Date.now() + ttlMs)}`,
          Timer: timer && `to ${displayName(timer.topic)}, due on ${formatTime(timer.at)}`,
          Type: type,
          Version: version,
          Lives: placement,
        }}
      />
    </>
  );
}

/** Copies the value without reformatting it. */
function Copy({ bytes, isText }: { readonly bytes: Uint8Array; readonly isText: boolean }) {
  const label = useSignal(isText ? "Copy" : "Copy as Base64");
  const copy = async () => {
    const text = isText
      ? new TextDecoder().decode(bytes)
      : btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
    try {
      await navigator.clipboard.writeText(text);
      label.value = "Copied";
    } catch {
      label.value = "The browser does not allow copying";
    }
  };
  return (
    <button type="button" class="action" aria-live="polite" onClick={copy}>
      {label.value}
    </button>
  );
}

function highlightJson(json: string): ComponentChildren {
  const parts = json.split(new RegExp(`(${JSON_TOKEN.source})`));
  return parts.map((part, index) => {
    if (!/^["\w-]/.test(part)) return part;
    const kind = parts[index + 2] === ":" ? "field" : part.startsWith('"') ? "string" : "literal";
    return (
      <span key={index} class={kind}>
        {part}
      </span>
    );
  });
}

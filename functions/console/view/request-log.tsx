/**
 * @module
 * A collapsible list of a panel's recent requests, as curl commands and as client code.
 */
import { type ReadonlySignal, useSignal } from "@preact/signals";
import {
  asClientCode,
  asCurl,
  type LoggedRequest,
  truncateInput,
} from "../demo-runtime/request-log.ts";

export function Requests({ sent }: { readonly sent: ReadonlySignal<readonly LoggedRequest[]> }) {
  const isOpen = useSignal(false);
  return (
    <details class="requests" onToggle={(event) => (isOpen.value = event.currentTarget.open)}>
      <summary>Recent requests, as curl and as code</summary>
      {isOpen.value && <RequestList sent={sent} />}
    </details>
  );
}

function RequestList({ sent }: { readonly sent: ReadonlySignal<readonly LoggedRequest[]> }) {
  return (
    <ol>
      {sent.value.map((one) => (
        <li key={one}>
          <RequestItem {...one} />
        </li>
      ))}
    </ol>
  );
}

function RequestItem({ route, input: fullInput, status, tookMs }: LoggedRequest) {
  const { input, entries } = truncateInput(fullInput);
  return (
    <>
      <span>
        {status === 0 ? "no response" : status} after {Math.round(tookMs)} ms
        {entries !== null && `, for ${entries} entries. The first one starts with:`}
      </span>
      <pre>
        {asCurl({ route, input })}
        {"\n"}
        {asClientCode({ route, input })}
      </pre>
    </>
  );
}

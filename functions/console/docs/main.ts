/**
 * @module
 * The API reference at `/docs`. It runs Swagger UI with the console's API key, and each example can be sent unchanged.
 */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { key } from "../app/api-key.ts";
import { withCompactResponses } from "./compact-responses.ts";
import { filterOperations, relabelFilter } from "./filter-operations.ts";
import { createResponseHistory } from "./response-placeholders.ts";

const STREAM_PREVIEW_MS = 3_000;

/** Fetches an endless event stream, and returns the events of the first few seconds as a complete response. */
async function fetchStreamPreview(...request: Parameters<typeof fetch>): Promise<Response> {
  const [url, init] = request;
  const stop = new AbortController();
  const response = await fetch(url, { ...init, signal: stop.signal });
  const timer = setTimeout(() => stop.abort(), STREAM_PREVIEW_MS);
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  try {
    for (let next = await reader?.read(); next?.value !== undefined; next = await reader?.read()) {
      text += next.value;
    }
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  } finally {
    clearTimeout(timer);
  }
  return new Response(text, response);
}

interface SentRequest {
  url: string;
  readonly headers: Readonly<Record<string, string>>;
  body?: unknown;
  userFetch?: typeof fetch;
}

/** An operation as Swagger UI passes it: an Immutable.js map. */
interface ListedOperation {
  getIn(path: readonly string[]): number;
}

interface SwaggerUi {
  preauthorizeApiKey(scheme: string, key: string): void;
}

/** A global that `swagger-ui-bundle.js` defines. */
declare const SwaggerUIBundle: (options: object) => SwaggerUi;

const SORT_ORDER_PATH = ["operation", "x-order"];

const dark = matchMedia("(prefers-color-scheme: dark)");
const applyColorScheme = () => document.documentElement.classList.toggle("dark-mode", dark.matches);
applyColorScheme();
dark.addEventListener("change", applyColorScheme);

const signIn = document.querySelector<HTMLElement>("#sign-in");
let previousKey: string | null = null;
key.subscribe((currentKey) => {
  signIn?.toggleAttribute("hidden", currentKey !== null);
  // Swagger UI keeps the key, and shows it in the curl command of each request that it has sent.
  if (previousKey !== null && currentKey !== previousKey) location.reload();
  previousKey = currentKey;
});

const responses = createResponseHistory();
const spec = withCompactResponses(await (await fetch("/openapi.json")).json());
/** Replaces Swagger UI's resolver with a plain lookup of `path`, because the document has no references to resolve. */
const resolveSubtree = async (document: unknown, path: readonly string[]) => ({
  spec: path.reduce<unknown>((part, name) => asRecord(part)[name], document),
  errors: [],
});
const page = SwaggerUIBundle({
  dom_id: "#reference",
  spec,
  plugins: [
    () => ({
      fn: { resolveSubtree, opsFilter: filterOperations },
      wrapComponents: { FilterContainer: relabelFilter },
    }),
  ],
  validatorUrl: null,
  deepLinking: true,
  docExpansion: "none",
  filter: true,
  tryItOutEnabled: true,
  displayRequestDuration: true,
  defaultModelsExpandDepth: -1,
  operationsSorter: (a: ListedOperation, b: ListedOperation) =>
    a.getIn(SORT_ORDER_PATH) - b.getIn(SORT_ORDER_PATH),
  requestInterceptor(request: SentRequest) {
    request.url = responses.inUrl(request.url);
    if (typeof request.body === "string") request.body = responses.inBody(request.body);
    if (request.headers["accept"] === "text/event-stream") request.userFetch = fetchStreamPreview;
    return request;
  },
  responseInterceptor(response: { readonly obj?: unknown }) {
    responses.add(response.obj);
    return response;
  },
  onComplete() {
    key.subscribe(
      (currentKey) => currentKey !== null && page.preauthorizeApiKey("apiKey", currentKey),
    );
  },
});

/**
 * @module
 * The console's pages and `llms.txt` are files that the platform serves (`[assets]` in `wrangler.toml`). A Worker without the binding has
 * the API alone.
 */

interface Assets {
  fetch(request: Request): Promise<Response>;
}

type MaybeAsyncResponse = Response | Promise<Response>;

const STATIC_PATH = /^\/(?:console\/|llms\.txt$|(?:docs)?(?:\?|$))/;

/**
 * Serves the static page that the request is for. Falls back to `api` for any other path, and if ASSETS is the user's
 * own binding and lacks the page.
 */
export function servePageOr(
  api: () => MaybeAsyncResponse,
  request: Request,
  env: object,
): MaybeAsyncResponse {
  const { ASSETS }: { readonly ASSETS?: Partial<Assets> } = env;
  const { method, url } = request;
  const path = url.slice(url.indexOf("/", "https://".length));
  if (!STATIC_PATH.test(path) || !/^(?:GET|HEAD)$/.test(method)) return api();
  const page = ASSETS?.fetch?.(request);
  return page?.then((response) => (response.status === 404 ? api() : response)) ?? api();
}

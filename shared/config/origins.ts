/**
 * @module
 * Lists of the origins (RFC 6454) whose pages may call.
 *
 * `localhost` in a list is every page of this machine, whatever its port. It counts only for a service that runs on the
 * same machine, so it opens nothing on a deployment.
 */
export const LOCALHOST = "localhost";

/** An origin, or a URL that begins with it. URLs of requests are normalized, so a pattern is enough. */
const ON_THIS_MACHINE = /^https?:\/\/(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?(?:\/|$)/;

/** Whether the list has the origin of a page that calls `url`. */
export function isListed(
  origins: readonly string[],
  { origin, url }: { readonly origin: string; readonly url: string },
): boolean {
  if (origins.includes(origin)) return true;
  return origins.includes(LOCALHOST) && ON_THIS_MACHINE.test(origin) && ON_THIS_MACHINE.test(url);
}

export function isOnThisMachine(url: string): boolean {
  return ON_THIS_MACHINE.test(url);
}

/** The entries of a list that is separated by commas or spaces, each as browsers send it. */
export function originsIn(text: string): string[] {
  return text
    .split(/[\s,]+/)
    .filter((entry) => entry !== "")
    .map(asBrowsersSendIt);
}

export function isOrigin(text: string): boolean {
  return text === LOCALHOST || (URL.canParse(text) && new URL(text).origin === text);
}

/** Lower case, without a slash at the end; a text that is no origin stays as it is. */
function asBrowsersSendIt(text: string): string {
  if (!URL.canParse(text)) return text;
  const { origin, href } = new URL(text);
  return href === `${origin}/` ? origin : text;
}

/** Whether session cookies also work over plain http in the local network. For development: the local stack sets it. */
export function allowsLanHttp(env: unknown): boolean {
  return String(Object(env).SESSION_LAN_HTTP) === "true";
}

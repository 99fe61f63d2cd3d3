/**
 * @module
 * What a framework's app needs besides the examples of docs/frameworks/: its scaffold's settings, without styling,
 * linting and deployment options, the files that the page leaves to the reader, and routes that only the tests use.
 *
 * Every app guards `/private`, and signs the user out if the query has `banned`. Its page `/links` links to both, and
 * gives the body the class `hydrated` once the browser's router is ready.
 */

type Files = Readonly<Record<string, string>>;

export interface App {
  readonly name: string;
  /** Its file in docs/frameworks/, if that is not named after the app. */
  readonly page?: string;
  /** Tells several apps of one framework apart. Examples marked `app: NAME-VARIANT` replace the shared ones. */
  readonly variant?: string;
  readonly dependencies: Readonly<Record<string, string>>;
  /** `worker` builds the Worker and checks the types. */
  readonly scripts: { readonly worker: string; readonly build?: string };
  /** Other fields of `package.json`. Default: `"type": "module"`. */
  readonly manifest?: object;
  readonly tsconfig: object;
  /** Omitted if the scaffold writes no Wrangler configuration. */
  readonly wrangler?: object;
  /** The Wrangler configuration to serve, if the build generates its own. */
  readonly builtConfig?: string;
  /** Where the forms are posted. Default: `/`. */
  readonly actions?: { readonly signIn: string; readonly signOut: string };
  /** A path where the framework leaves the origin of a JSON request unchecked. */
  readonly endpoint: string;
  readonly files: (examples: Files) => Files;
}

export const appId = ({ name, variant }: App): string => (variant ? `${name}-${variant}` : name);

export const REACT = {
  react: "19.3.1",
  "react-dom": "19.3.1",
  "@types/react": "19.3.4",
  "@types/react-dom": "19.3.0",
};
/** The compatibility date that `create-cloudflare` 2.74 writes. */
export const CREATE_CLOUDFLARE_DATE = "2026-10-06";
/** For scaffolds that write the current date: the latest one that our workerd supports. */
export const LATEST_DATE = "2026-12-08";
export const VITE = { vite: "8.4.6" };

export const AUTHENTICATE = `export const authenticate = async (form: FormData) =>
  form.get("password") === "secret" ? { id: "user-ann" } : null;`;
export const PRIVATE_TEXT = "For members only";
export const LOCALS_TYPE = `declare namespace App {
  interface Locals { visitor: import("edge-kv-patterns/session-store").Visitor }
}`;
export const SIGN_IN_GUEST = `if (!locals.visitor.session)
  await locals.visitor.signInOrThrow({ userId: crypto.randomUUID(), guest: true });`;

export const assets = (directory: string) => ({ directory, binding: "ASSETS" });

/** The links of the page `/links`, as the framework writes them. */
export const links = ({ tag = "a", attribute = "href" } = {}) =>
  `<${tag} ${attribute}="/private">Member</${tag}> <${tag} ${attribute}="/private?banned">Banned</${tag}>`;

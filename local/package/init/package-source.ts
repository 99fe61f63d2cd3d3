/**
 * @module
 * Finds out where this package was installed from. It is on no registry, where its name could be a stranger's: a new project
 * must depend on the same tarball, folder or git address.
 */
import { resolve, sep } from "node:path";
import { getDependency, readManifest } from "../../project/manifest.ts";

export type Source =
  /** A tarball or a folder on this machine. */
  | { readonly kind: "path"; readonly path: string }
  /** What is valid anywhere, such as a git address. */
  | { readonly kind: "address"; readonly address: string };

/**
 * Asks the `package.json` above `node_modules`. npx writes one too, in its cache.
 *
 * @returns null if there is none, as after a global installation
 */
export function sourceOf(packageDir: string): Source | null {
  const at = packageDir.indexOf(`${sep}node_modules${sep}`);
  // Installed as a link to a checkout.
  if (at === -1) return { kind: "path", path: packageDir };
  const project = packageDir.slice(0, at);
  const address = getDependency(readManifest(project), "edge-kv-patterns");
  if (address === undefined) return null;
  if (!address.startsWith("file:")) return { kind: "address", address };
  return { kind: "path", path: resolve(project, address.slice("file:".length)) };
}

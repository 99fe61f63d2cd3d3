/**
 * @module
 * Finds the code that a Worker imports from outside its folder. A false error from `doctor` stops a working deploy, so
 * this follows only relative imports of values, and leaves out the exports that only other Workers use.
 */
import { dirname, relative, resolve, sep } from "node:path";
import { readSourceFile, type SourceFile } from "./sources.ts";
import { ALL_EXPORTS, findUsedCode, type Import } from "./used-code.ts";

const EXTENSIONS = [".ts", ".tsx", ".js", ".jsx", ".mts", ".mjs"];
const GENERATED_FOLDER = /^(?:node_modules|dist|build|out|\.(?!\.$|server$).*)$/;

/** A framework also loads the files in its source folder that no module imports. */
const FRAMEWORK_CONFIG = /^(?:astro|next|nuxt|react-router|svelte)\.config\./;
const FRAMEWORK_SOURCE = /^(?:src|app|pages|server)[\\/](?!.*__tests__)/;

/** Returns the used statements of each module outside `dir`. `ownFiles` are the files inside it. */
export function readSharedModules(
  ownFiles: readonly SourceFile[],
  { dir, entry }: { readonly dir: string; readonly entry: string },
): SourceFile[] {
  const isOutside = (path: string) => relative(dir, path).split(sep)[0] === "..";
  const mentionsOutside = ({ path, text }: SourceFile) =>
    text.match(/\.\.\/[^"'`\s]*/g)?.some((from) => isOutside(resolve(dirname(path), from)));
  // Most projects share nothing, and need not be parsed.
  if (!isOutside(entry) && !ownFiles.some(mentionsOutside)) return [];

  const files = new Map<string, SourceFile | null>(ownFiles.map((file) => [file.path, file]));
  const load = (path: string) => {
    const folders = relative(dir, dirname(path)).split(sep);
    if (!files.has(path) && isOutside(path) && !folders.some((one) => GENERATED_FOLDER.test(one)))
      files.set(path, readSourceFile(path));
    return files.get(path);
  };
  const ownPaths = ownFiles.map(({ path }) => relative(dir, path));
  const hasFramework = ownPaths.some((path) => FRAMEWORK_CONFIG.test(path));
  const roots = [entry, ...ownPaths.filter((path) => hasFramework && FRAMEWORK_SOURCE.test(path))];
  const queue: Import[] = roots.map((path) => ({ from: resolve(dir, path), names: [ALL_EXPORTS] }));
  const visited = new Map<string, { readonly wanted: string[]; readonly text: string }>();
  for (const { from, names } of queue) {
    const file = candidatePaths(from).map(load).find(Boolean);
    if (!file) continue;
    const earlier = visited.get(file.path)?.wanted;
    const wanted = [...new Set([...(earlier ?? []), ...names])];
    if (wanted.length === earlier?.length) continue;
    const { text, imports } = findUsedCode(file.text, wanted);
    visited.set(file.path, { wanted, text });
    for (const next of imports.filter((one) => one.from.startsWith(".")))
      queue.push({ ...next, from: resolve(dirname(file.path), next.from) });
  }
  return [...visited].flatMap(([path, { text }]) => (isOutside(path) ? { path, text } : []));
}

/** TypeScript imports `db.ts` as `db.js`. */
function candidatePaths(path: string): string[] {
  const stems = [path.replace(/\.m?jsx?$/, ""), resolve(path, "index")];
  return [path, ...stems.flatMap((stem) => EXTENSIONS.map((extension) => stem + extension))];
}

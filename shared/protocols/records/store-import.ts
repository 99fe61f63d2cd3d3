/** @module What the `import` command and a store's marker of it must agree on. */

/** A plain `--all`, `--merge`, `--replace`, and a single file. */
export const IMPORT_MODES = ["restore", "merge", "replace", "file"] as const;

export type ImportMode = (typeof IMPORT_MODES)[number];

/** How many names of kept keys a marker holds. Each batch of the import carries them. */
export const KEPT_KEYS_MAX = 20;

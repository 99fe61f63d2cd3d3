/**
 * Whether a version is the one with which the `import` command of 0.16.0 restores a store's key. An object of that release
 * lets it match a missing key, so it must never be sent to one.
 */
export const isRestoreVersion = (version: string): boolean => /^~restore-\d+$/.test(version);

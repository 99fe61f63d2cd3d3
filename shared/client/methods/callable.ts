/** @module Adds methods to a released interface without breaking its fakes. */

/**
 * Keeps methods optional for a hand-written fake, but makes them callable without a check. TypeScript does not add
 * `undefined` to an optional member of a mapped type if the member's type includes `void`.
 */
export type Callable<Api> = { [Name in keyof Api]: OrVoid<Required<Api>[Name]> };
// biome-ignore lint/suspicious/noConfusingVoidType: `undefined` would defeat the purpose.
type OrVoid<Method> = Method | (Method & void);

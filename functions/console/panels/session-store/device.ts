/**
 * @module
 * The demo's record of one device, and the check of its cart.
 */

export interface Device {
  readonly name: string;
  readonly colour: string;
  /** Idempotency key of its sign-in. */
  readonly signIn: string;
  readonly state: "signing in" | "signed in" | "signed out";
  /** Pens in the cart whose edit was acknowledged. */
  readonly pens: number;
  /** The number of edits with an unknown outcome. Their pens may or may not be in the cart. */
  readonly unsure: number;
}

export function newDevice(name: string, colour: string, signIn: string): Device {
  return { name, colour, signIn, state: "signing in", pens: 0, unsure: 0 };
}

export function isCartCorrect(
  { pens, unsure }: Device,
  cart: Readonly<Record<string, number>>,
): boolean {
  const pensInCart = Object.values(cart).reduce((sum, quantity) => sum + quantity, 0);
  return pensInCart >= pens && pensInCart <= pens + unsure;
}

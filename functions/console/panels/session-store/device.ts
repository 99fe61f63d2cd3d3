/** @module What the demonstration knows of one device, and whether its cart is right. */

export interface Device {
  readonly name: string;
  readonly colour: string;
  /** Idempotency key of its sign-in. */
  readonly signIn: string;
  readonly state: "signing in" | "signed in" | "signed out";
  /** Pens in the cart whose edit was acknowledged. */
  readonly pens: number;
  /** Edits without an answer: their pens may be in the cart or not. */
  readonly unsure: number;
}

export function newDevice(name: string, colour: string, signIn: string): Device {
  return { name, colour, signIn, state: "signing in", pens: 0, unsure: 0 };
}

export function isRight({ pens, unsure }: Device, cart: Readonly<Record<string, number>>): boolean {
  const found = Object.values(cart).reduce((sum, quantity) => sum + quantity, 0);
  return found >= pens && found <= pens + unsure;
}

/** A read was given a size limit, and the value exceeds it. The store has not sent the value. */
export class ValueTooLarge extends Error {
  override readonly name = "ValueTooLarge";
}

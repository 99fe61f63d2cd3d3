/**
 * @module
 * The marker with which a journey reports a failed setup. The lab looks for it in k6's output.
 */

export const SETUP_FAILED = "Setup failed";

/**
 * Whether the service rejected the setup. The code `no_reply` does not count, because k6 or the network may be at
 * fault.
 */
export function reportsRejectedSetup(output: string): boolean {
  return new RegExp(`${SETUP_FAILED}(?![^:\\n]*: no_reply)`).test(output);
}

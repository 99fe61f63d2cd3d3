/** @module How a journey reports a failed setup. The lab sees it only in the output of k6, so both sides use this marker. */

export const SETUP_FAILED = "Setup failed";

/** Whether the service rejected the setup. After the code `no_reply`, k6 or the network may be at fault instead. */
export function reportsRejectedSetup(output: string): boolean {
  return new RegExp(`${SETUP_FAILED}(?![^:\\n]*: no_reply)`).test(output);
}

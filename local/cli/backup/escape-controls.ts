/** Writes control characters as JSON does, so that text from a file or a service cannot send commands to a terminal. */
export function escapeControls(text: string): string {
  return text.replace(/\p{Cc}/gu, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/**
 * Hides the notices that workerd itself marks as needing no attention, such as that of a rescheduled alarm. The Workers
 * plugin writes each to this process's stderr, and has no option to filter them.
 */
export function setup(): () => void {
  const { stderr } = process;
  const { write } = stderr;
  stderr.write = (text: string | Uint8Array, ...rest: unknown[]) =>
    String(text).startsWith("NOSENTRY ") || Reflect.apply(write, stderr, [text, ...rest]);
  return () => {
    stderr.write = write;
  };
}

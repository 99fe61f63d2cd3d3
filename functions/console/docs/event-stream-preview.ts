const READ_MS = 3_000;

/** Fetches an endless event stream, and returns the events of the first few seconds as a complete response. */
export async function fetchStreamPreview(...request: Parameters<typeof fetch>): Promise<Response> {
  const [url, init] = request;
  const stop = new AbortController();
  const response = await fetch(url, { ...init, signal: stop.signal });
  const timer = setTimeout(() => stop.abort(), READ_MS);
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  try {
    for (let next = await reader?.read(); next?.value !== undefined; next = await reader?.read()) {
      text += next.value;
    }
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  } finally {
    clearTimeout(timer);
  }
  return new Response(text, response);
}

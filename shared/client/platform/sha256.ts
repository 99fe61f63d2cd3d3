export async function sha256Hex(text: string): Promise<string> {
  if (!crypto.subtle) {
    throw new TypeError(
      "This name or ID must be hashed, but a page without HTTPS has no crypto.subtle. Use HTTPS, localhost or a shorter name.",
    );
  }
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text));
  return Array.from(new Uint8Array(digest), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

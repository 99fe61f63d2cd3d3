/**
 * @module
 * Trims given characters in linear time. A regular expression such as `/ +$/` takes quadratic time, because it starts
 * again at every character of a run that turns out not to end the text.
 */

export function trimEnd(text: string, characters: string): string {
  let end = text.length;
  while (end > 0 && characters.includes(text.charAt(end - 1))) end -= 1;
  return text.slice(0, end);
}

export function trim(text: string, characters: string): string {
  let start = 0;
  while (start < text.length && characters.includes(text.charAt(start))) start += 1;
  return trimEnd(text.slice(start), characters);
}

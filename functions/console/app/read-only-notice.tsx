/** @module Says why a page has no buttons that change anything. */
import { keyScopes } from "../view/key-scopes.ts";

export function ReadOnlyNotice() {
  if (!keyScopes.value?.every((scope) => scope.endsWith("read"))) return null;
  return <p class="soft">This is a read-only API key: you can browse, but not change anything.</p>;
}

let isolates = 0;

/**
 * Returns a copy of `env` with its own caches, metrics and outage records, which a plain copy would share. It differs
 * from all others in a blank setting, which counts as unset.
 */
export function inOtherIsolate<Bindings extends object>(env: Bindings): Bindings {
  isolates += 1;
  return { ...env, WEBHOOKS_16: " ".repeat(isolates) };
}

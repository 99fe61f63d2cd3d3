/** @module Tells a developer's own database from a deployment's, by its address. */

/** Host names and addresses that work only on this machine or in its network. */
const LOCAL_HOSTS: readonly RegExp[] = [
  /^(.+\.)?localhost$/,
  /\.(local|localtest\.me|internal)$/,
  /^(127|10|0)\.\d+\.\d+\.\d+$/,
  /^192\.168\.\d+\.\d+$/,
  /^172\.(1[6-9]|2\d|3[01])\.\d+\.\d+$/,
  /^169\.254\.\d+\.\d+$/,
  /^\[(::1?|f[cd][0-9a-f]{2}:.*|fe80:.*)\]$/,
];

/** Returns the hosts of all URLs in a value, which is either a URL or JSON that contains URLs. */
export function hostsIn(value: string): readonly string[] {
  const urls = value.match(/[a-z]+:\/\/[^\s"']+/gi) ?? [];
  return urls.flatMap((url) => (URL.canParse(url) ? [new URL(url).hostname] : []));
}

export function isLocalHost(host: string): boolean {
  return LOCAL_HOSTS.some((pattern) => pattern.test(host));
}

/** @module The versions of Node that the package supports. */

/** The oldest major version of Node that the package supports. */
export const NODE_MIN = 26;

export function isSupportedNode({ node }: { readonly node: string }): boolean {
  return Number.parseInt(node, 10) >= NODE_MIN;
}

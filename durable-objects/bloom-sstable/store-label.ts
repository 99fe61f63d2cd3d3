/** @module Names a store in the log. */
import { tenantNote } from "../../shared/kernel/tenant-names.ts";

/** An object is named `instance/tenant/store`, but one that an alarm has woken may not know its name. */
export function storeLabel(
  id: DurableObjectId,
  tenant: string | undefined = id.name?.split("/").at(-2),
): string {
  const name = id.name === undefined ? `with the ID ${id}` : `"${id.name.split("/").at(-1)}"`;
  return `The store ${name}${tenantNote(tenant)}`;
}

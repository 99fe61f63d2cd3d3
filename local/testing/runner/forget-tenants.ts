/**
 * @module
 * Once a session check names a tenant, all others in its isolate must. Tests share isolates, so each starts without that.
 */
import { beforeEach } from "vitest";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";

function forgetTenants(): void {
  isolateWide("tenancy@1", () => ({ isInUse: false })).isInUse = false;
}

forgetTenants();
beforeEach(forgetTenants);

/**
 * @module
 * Runs before each test file in workerd. A runtime loads the Worker's modules on its first request, which takes seconds
 * that must not count against a test's deadline or lease.
 */
import { exports } from "cloudflare:workers";

await exports.default.fetch("http://worker/health/live");

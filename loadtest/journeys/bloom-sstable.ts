/** @module The k6 scenario for bloom-sstable: reads and writes on one store. */
import { storeKeyCalls } from "../../local/testing/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import { defineJourney } from "./lib/journey.ts";
import { REGISTER_WORKLOAD, registerJourney } from "./lib/register-journey.ts";

export const meta = {
  pattern: "bloom-sstable",
  ...REGISTER_WORKLOAD,
  operations: [
    { id: "read", label: "Read a key", kind: "read", share: 0.8, storeCommands: 0 },
    { id: "write", label: "Write a key", kind: "write", share: 0.2, storeCommands: 0 },
  ],
  sideRequests: 4_100,
  sideCommands: 0,
} as const satisfies JourneyMeta;

export const { options, setup, run, teardown } = defineJourney(
  registerJourney(meta, (name) => storeKeyCalls("lab", name)),
);

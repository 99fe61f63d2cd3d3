/** @module Seeds the property tests, so that a rerun cannot pass by drawing other inputs. */
import * as fc from "fast-check";
import { inject } from "vitest";

fc.configureGlobal({ seed: inject("propertySeed") });

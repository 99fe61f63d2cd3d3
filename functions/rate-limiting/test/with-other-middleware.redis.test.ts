import { inject } from "vitest";
import { describeBesideOthers } from "./with-other-middleware.ts";

describeBesideOthers("Node", inject("redis"));

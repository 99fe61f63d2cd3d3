import { inject } from "vitest";
import { describeBesideOthers } from "./with-other-middleware.ts";

describeBesideOthers("workerd", inject("redis"));

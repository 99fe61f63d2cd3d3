import { inject } from "vitest";
import { describeBeside } from "./with-other-middleware.ts";

describeBeside("Node", inject("redis"));

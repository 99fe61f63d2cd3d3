import { inject } from "vitest";
import { describeWithOtherMiddleware } from "./with-other-middleware.ts";

describeWithOtherMiddleware("Node", inject("redis"));

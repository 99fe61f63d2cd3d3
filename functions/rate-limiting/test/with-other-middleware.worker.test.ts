import { inject } from "vitest";
import { describeWithOtherMiddleware } from "./with-other-middleware.ts";

describeWithOtherMiddleware("workerd", inject("redis"));

import { inject } from "vitest";
import { describeOwnResponse } from "./raw-response.ts";

describeOwnResponse("workerd", inject("redis"));

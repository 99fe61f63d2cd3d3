import { inject } from "vitest";
import { describeOwnResponse } from "./raw-response.ts";

describeOwnResponse("Node", inject("redis"));

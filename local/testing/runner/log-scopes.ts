/** @module Gives each test its own async context, by which `spyOnLog` recognizes the test's lines. */
import { aroundEach } from "vitest";
import { runInLogScope } from "../spy-on-log.ts";

aroundEach((runTest) => runInLogScope(runTest));

import { it, onTestFinished, vi } from "vitest";
import { parseRetryAfter } from "./retry-after.ts";

const MIDNIGHT_MS = Date.UTC(2027, 0, 3);

it.for([
  "Sun Jan  3 00:00:00 2027",
  "Sun, 03 Jan 2027 00:00:00",
  "Sunday, 03-Jan-27 00:00:00",
  "2027-01-03T00:00:00.000",
  "2027-01-03 00:00",
  "2027-01-03",
  "3 January 2027",
  "Sat, 02 Jan 2027 19:00:00 EST",
  "Sun, 03 Jan 2027 01:00:00 +0100",
  "2027-01-02T19:00-05:00",
  "2027-01-03T01:00:00.000+01:00",
  "2027-01-03T00:00:00Z",
])("%s is midnight in GMT, whatever the device's zone", (header, { expect }) => {
  vi.stubEnv("TZ", "Asia/Tokyo");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(new Date(MIDNIGHT_MS).getHours()).toBe(9);
  expect(parseRetryAfter(header, MIDNIGHT_MS - 5_000)).toBe(5_000);
});

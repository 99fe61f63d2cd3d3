import type { Role, Run } from "../run-file/schema.ts";

/** If the speed tests of the two machines differ by more, the report warns. */
const CALIBRATION_MAX = 0.2;

/** Whether something else than the patterns may have changed the numbers of the run. */
export const isDoubtful = ({ sessions }: Run): boolean =>
  sessions.some(({ doubts }) => doubts.length > 0);

/** Why the numbers of two runs should not be compared. One sentence for each reason. */
export function caveatsOf(run: Run, baseline: Run): string[] {
  const reasons: string[] = [];
  const { fingerprint: now } = run;
  const { fingerprint: then } = baseline;
  const doubtful = [run, baseline].filter(isDoubtful).map(({ id }) => id);
  if (doubtful.length > 0) {
    reasons.push(
      `No difference in speed is named, because the numbers of ${doubtful.join(" and ")} cannot be trusted. Measure again.`,
    );
  }
  if ([run, baseline].some((one) => !one.verdict.valid && !isDoubtful(one))) {
    reasons.push("At least one of the two runs is invalid.");
  }
  if (Math.abs(now.calibrationMs / then.calibrationMs - 1) > CALIBRATION_MAX) {
    reasons.push(
      `The machines differ in speed: the speed test took ${now.calibrationMs} ms for this run and ${then.calibrationMs} ms for the other.`,
    );
  }
  if (now.cpuModel !== then.cpuModel || now.cpus !== then.cpus) {
    reasons.push("The runs were made on different processors.");
  }
  if (run.seed !== baseline.seed)
    reasons.push("The runs sent different requests, because their seeds differ.");
  const [codeNow, codeThen] = [now.journeysSha256, then.journeysSha256];
  if (codeNow !== undefined && codeThen !== undefined && codeNow !== codeThen) {
    reasons.push(
      "k6 ran other code. If it does more or less for a request now, that looks like another speed of the machine.",
    );
  }
  if (run.target.name !== baseline.target.name) reasons.push("The runs had different targets.");
  const [callersNow, callersThen] = [callersOf(run), callersOf(baseline)];
  if (callersNow !== callersThen) {
    reasons.push(
      `Response times were measured with different callers: ${callersNow} in this run, ${callersThen} in the other. They are not compared.`,
    );
  }
  const [onlyHere, onlyThere] = [rolesOf(run), rolesOf(baseline)].map((roles, place, both) =>
    [...roles].filter((role) => !both[1 - place]?.has(role)).join(", "),
  );
  if (onlyHere || onlyThere) {
    reasons.push(
      `Different processes were sampled. Only in this run: ${onlyHere || "none"}. Only in the other run: ${onlyThere || "none"}.`,
    );
  }
  return reasons;
}

const callersOf = ({ sessions }: Run): number =>
  sessions.flatMap(({ loads }) => loads).find(({ kind }) => kind === "response")?.callers ?? 0;

/** The roles of all processes that were sampled in any session of the run. */
const rolesOf = ({ sessions }: Run): ReadonlySet<Role> =>
  new Set(sessions.flatMap((one) => one.resources?.processes.map(({ role }) => role) ?? []));

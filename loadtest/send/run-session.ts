/**
 * @module
 * One session: all loads of one pattern in one process of the Worker, judged.
 */

import { doubtsOf, judgeAnswers } from "../judge/judge.ts";
import { judgeHistory, type Page } from "../judge/judge-history.ts";
import type { DiscoveredJourney } from "../plan/discover.ts";
import type { RequestRecord } from "../protocol/lines.ts";
import type { Session } from "../run-file/schema.ts";
import { type LoadsOptions, sendLoads } from "./send-loads.ts";

export interface SessionOptions extends Omit<LoadsOptions, "journeyPath"> {
  readonly journey: DiscoveredJourney;
  readonly repeat: number;
  readonly isFreshProcess: boolean;
}

export interface FinishedSession {
  readonly session: Session;
  /** Descriptions of wrong answers, and warnings of k6. */
  readonly notes: readonly string[];
  readonly pages: readonly Page[];
}

/** @throws LoadFailedError, RunStoppedError */
export async function runSession(options: SessionOptions): Promise<FinishedSession> {
  const { journey, repeat, isFreshProcess } = options;
  const sent = await sendLoads({ ...options, journeyPath: journey.path });
  const { loads, records, resources, stores, notes } = sent;
  const history = judgeHistory(sent, journey.meta, repeat);
  const findings = [...sent.findings, ...history.findings];
  const { operations } = journey.meta;
  const { failures, unjudged } = judgeAnswers({ ...sent, history: history.findings, operations });
  const measured = loads.reduce((sum, { requests }) => sum + requests.endStepMs.length, 0);
  const session: Session = {
    pattern: journey.meta.pattern,
    repeat,
    isFreshProcess,
    warmupRequests: records.length - measured,
    loads: [...loads],
    cost: costByOperation(records),
    stores: stores === null ? null : [...stores],
    findings,
    resources,
    failures,
    doubts: [...doubtsOf({ ...sent, findings }), ...unjudged],
    discarded: [],
  };
  return { session, notes, pages: history.pages };
}

function costByOperation(records: readonly RequestRecord[]): Session["cost"] {
  const sums = new Map<number, Session["cost"][number]>();
  for (const { operation, trips, storeRequests } of records) {
    if (trips < 0) continue;
    const sum = sums.get(operation) ?? { operation, replies: 0, trips: 0, requests: 0 };
    sums.set(operation, {
      operation,
      replies: sum.replies + 1,
      trips: sum.trips + trips,
      requests: sum.requests + storeRequests,
    });
  }
  return [...sums.values()].toSorted((a, b) => a.operation - b.operation);
}

import { describe, it } from "vitest";
import { type HealthSignal, WATCHED_MAX } from "../../shared/protocols/metrics/health-signals.ts";
import type { Counters } from "../../shared/protocols/metrics/totals.ts";
import { HealthState } from "./health-state.ts";

const START_MS = 1_000_000_000;

/** A hub that is restarted between any two calls. Times are in seconds. */
function hub(stored = "{}") {
  let text = stored;
  const at = <Reply>(seconds: number, call: (watch: HealthState, nowMs: number) => Reply) => {
    const watch = new HealthState(JSON.parse(text));
    const reply = call(watch, START_MS + seconds * 1_000);
    text = JSON.stringify(watch.stored);
    return reply;
  };
  const evaluate = (seconds: number, showsGauges = true) =>
    at(seconds, (watch, nowMs) => watch.evaluate({ marker: "key", showsGauges }, nowMs));
  return {
    at,
    evaluate,
    count: (seconds: number, counters: Counters, subject = "leaderboard.top") =>
      at(seconds, (watch, nowMs) => watch.add({ delta: { [subject]: counters } }, nowMs)),
    note: (seconds: number, ...signs: HealthSignal[]) =>
      at(seconds, (watch, nowMs) => watch.add({ delta: {}, signs }, nowMs)),
    alarms: (seconds: number) =>
      evaluate(seconds).failing.flatMap(({ isAlarm, cause }) => (isAlarm ? [cause] : [])),
    stopped: (seconds: number) => evaluate(seconds).stopped.map(({ group }) => group),
  };
}

const failed = (count: number, { of }: { readonly of: number }, cause = "redis_unavailable") => ({
  "status:200": of - count,
  "status:503": count,
  [`failure:${cause}`]: count,
});
const FINE = { "status:200": 10, requests: 10 };

describe("a stalled outbox", () => {
  const lane = (laneId: string, isStalled = true): HealthSignal => ({
    kind: "outbox",
    of: "main/orders",
    laneId,
    isStalled,
  });

  it("keeps its alert on until its next retry is overdue, and causes no survey", ({ expect }) => {
    const { count, note, alarms, evaluate } = hub();
    count(0, { "failure:outbox_stalled": 1 }, "bloom-sstable.send");
    note(0, lane("a"));
    expect(evaluate(1).survey).toBeNull();
    expect([1, 200, 1_019, 1_020].map(alarms)).toEqual([...Array(3).fill(["outbox_stalled"]), []]);
  });

  it("counts from its first failure, and lasts from its latest", ({ expect }) => {
    const { note, evaluate } = hub();
    for (const at of [0, 900]) note(at, lane("a"));
    expect(evaluate(1_500).failing).toMatchObject([{ forMs: 1_500_000 }]);
  });

  it("ends its alert once every lane has sent again", ({ expect }) => {
    const { note, alarms } = hub();
    note(0, lane("a"), lane("b"));
    note(200, lane("a", false));
    expect(alarms(200)).toEqual(["outbox_stalled"]);
    note(201, lane("b", false));
    expect(alarms(201)).toEqual([]);
  });

  it("keeps its alert on although the hub had no room for it", ({ expect }) => {
    const { note, alarms } = hub();
    const others = Array.from({ length: 100 }, (_, at) => `${at}`);
    note(0, ...others.map((id) => lane(id)), lane("last"));
    note(200, ...others.map((id) => lane(id, false)));
    expect([alarms(900), alarms(1_020)]).toEqual([["outbox_stalled"], []]);
  });
});

describe("failures", () => {
  it("with a persistent cause raise an alert immediately, for two minutes", ({ expect }) => {
    const { count, alarms } = hub();
    count(0, failed(1, { of: 10_000 }, "data_lost"));
    count(20, FINE);
    expect([alarms(20), alarms(119), alarms(120)]).toEqual([["data_lost"], ["data_lost"], []]);
  });

  it("with another cause raise an alert after 30 s, until a window has no failures", ({
    expect,
  }) => {
    const { count, alarms } = hub();
    for (let at = 0; at < 30; at += 5) count(at, failed(1, { of: 20 }));
    expect(alarms(29)).toEqual([]);
    count(30, failed(1, { of: 20 }));
    expect(alarms(30)).toEqual(["redis_unavailable"]);
    count(45, FINE);
    expect(alarms(45)).toEqual(["redis_unavailable"]);
    count(60, FINE);
    expect(alarms(60)).toEqual([]);
  });

  it("raise no alert below 1%, or with good windows between them", ({ expect }) => {
    const [rare, apart] = [hub(), hub()];
    for (let at = 0; at < 600; at += 5) {
      rare.count(at, failed(1, { of: 101 }));
      apart.count(at, at % 45 === 0 ? failed(5, { of: 5 }) : FINE);
      expect([rare.alarms(at), apart.alarms(at)]).toEqual([[], []]);
    }
  });

  it("raise an alert with one request a minute, but not with one an hour", ({ expect }) => {
    const [minutes, hours] = [hub(), hub()];
    for (const turn of [0, 1, 2]) {
      minutes.count(turn * 60, failed(1, { of: 1 }));
      hours.count(turn * 3_600, failed(1, { of: 1 }));
    }
    expect([minutes.alarms(120), hours.alarms(7_200)]).toEqual([["redis_unavailable"], []]);
  });

  it("of health checks themselves do not count", ({ expect }) => {
    const { count, evaluate } = hub();
    count(0, { ...failed(1, { of: 1 }, "not_configured"), requests: 5 }, "service.ready");
    expect(evaluate(1)).toMatchObject({ failing: [], marker: null, survey: null });
  });
});

describe("short timeouts of the Worker's own calls", () => {
  /** Ten own calls, beside a thousand HTTP requests that succeed. */
  const timedOut = (count: number) => ({
    "status:200": 1_010 - count,
    "status:504": count,
    "short-timeout:redis_unavailable": count,
    "own-call": 10,
    "own-failure:redis_unavailable": count,
  });

  it.for([
    { windows: [5, 5, 5], fires: true },
    { windows: [10, 10], fires: false },
    { windows: [10, 10, 4], fires: false },
    { windows: [10, 4, 10, 10], fires: false },
    { windows: [10, 10, 10, 1, 1], fires: false },
  ])("raise an alert if $windows of ten fail: $fires", ({ windows, fires }, { expect }) => {
    const { count, alarms } = hub();
    for (const [index, failures] of windows.entries()) count(index * 15, timedOut(failures));
    expect(alarms(windows.length * 15)).toEqual(fires ? ["redis_unavailable"] : []);
  });

  it("keep their streak through windows that have only HTTP requests", ({ expect }) => {
    const { count, alarms } = hub();
    for (let at = 0; at <= 120; at += 15) count(at, at % 60 === 0 ? timedOut(10) : FINE);
    expect(alarms(120)).toEqual(["redis_unavailable"]);
  });
});

describe("a group", () => {
  const of = "main/orders";
  const read = (atMs: number, silentMs = 30_000): HealthSignal => {
    return { kind: "read", of, group: "mails", atMs, silentMs, isBusy: true };
  };
  const sent = (atMs: number): HealthSignal => ({ kind: "sent", of, atMs });

  it("is stalled a minute after a message that it has not polled for", ({ expect }) => {
    const { note, stopped } = hub();
    note(0, read(1));
    expect(stopped(1_000)).toEqual([]);
    note(1_000, sent(2));
    note(1_030, sent(3));
    expect([stopped(1_059), stopped(1_060)]).toEqual([[], ["mails"]]);
    note(1_070, read(4));
    expect(stopped(2_000)).toEqual([]);
  });

  describe("with delayed messages", () => {
    const ms = (seconds: number) => START_MS + seconds * 1_000;
    const delayed = (first: number, last = first): HealthSignal => ({
      kind: "delayed",
      of,
      dueAtMs: ms(first),
      lastDueAtMs: ms(last),
    });
    const poll = (seconds: number, nextDue: number) => ({
      ...read(ms(seconds)),
      dueAtMs: ms(nextDue),
    });
    const probed = ({ evaluate }: ReturnType<typeof hub>, ...times: number[]) =>
      times.filter((seconds) => evaluate(seconds, false).survey !== null);

    it("is probed a minute after each due time, and stalls only if one is waiting", ({
      expect,
    }) => {
      const state = hub();
      const report = (seconds: number, ...signs: HealthSignal[]) =>
        state.at(seconds, (watch, nowMs) => watch.report({ signs }, nowMs));
      state.note(0, read(ms(0)), delayed(100), delayed(500), delayed(9_000));
      expect(probed(state, 159, 160, 161)).toEqual([160]);
      // The first was canceled.
      report(162, { kind: "received", of, group: "mails", atMs: ms(161) }, delayed(500));
      expect([probed(state, 559, 560), state.stopped(560)]).toEqual([[560], []]);
      report(561, sent(ms(560)));
      expect(state.stopped(561)).toEqual(["mails"]);
    });

    it("is probed five times if there is no result, also with the state of 0.7.0", ({ expect }) => {
      const group = { of, group: "mails", readAtMs: 1, sentAtMs: 0, silentMs: 0, sinceMs: 1 };
      const state = hub(JSON.stringify({ groups: [[`${of}/mails`, group]] }));
      state.note(0, delayed(100));
      const times = [160, 180, 220, 300, 460];
      expect(probed(state, ...times, 9_000)).toEqual(times);
    });

    it("is not probed while it polls on time", ({ expect }) => {
      const state = hub();
      state.note(0, delayed(100, 900), poll(0, 100));
      state.note(100, poll(100, 500));
      expect(probed(state, 200, 559, 560)).toEqual([560]);
      state.note(900, poll(900, 5_000));
      expect(probed(state, 1_000, 9_000)).toEqual([]);
    });
  });

  it("is not stalled just because a message is reported late", ({ expect }) => {
    const { note, stopped } = hub();
    note(0, read(2));
    note(5, sent(1), { kind: "sent", of: "main/other", atMs: 3 });
    expect(stopped(100)).toEqual([]);
  });

  it("may be silent for its visibilityMs, and while it extends messages", ({ expect }) => {
    const { note, stopped } = hub();
    note(0, read(1, 600_000), sent(2));
    expect([stopped(599), stopped(600)]).toEqual([[], ["mails"]]);
    note(600, { kind: "settled", of, group: "mails", silentMs: 900_000 });
    expect([stopped(1_499), stopped(1_500)]).toEqual([[], ["mails"]]);
  });

  it("that falls silent after a full poll gets one stats request, which decides immediately", ({
    expect,
  }) => {
    const { note, stopped, at, evaluate } = hub();
    note(0, {
      kind: "read",
      of,
      group: "mails",
      atMs: 1,
      silentMs: 0,
      isBusy: true,
      hasMore: true,
    });
    const collectStoreStats = [1, 59, 60, 61].map(
      (seconds) => evaluate(seconds).survey?.topics.length,
    );
    expect([collectStoreStats, stopped(61)]).toEqual([[1, undefined, 1, undefined], []]);
    const signs: HealthSignal[] = [{ kind: "sent", of, group: "mails", atMs: 2 }];
    at(62, (watch, nowMs) => watch.report({ signs }, nowMs));
    expect(stopped(62)).toEqual(["mails"]);
  });

  it("is not stalled if it is deleted, or if a stats request finds no lag", ({ expect }) => {
    const signs: HealthSignal[] = [
      { kind: "gone", of },
      { kind: "received", of, group: "mails", atMs: 3 },
    ];
    for (const sign of signs) {
      const { note, stopped, at, evaluate } = hub();
      note(0, read(1), sent(2));
      expect(evaluate(59, false).survey).toBeNull();
      expect(evaluate(60, false).survey?.topics).toEqual([{ of, groups: ["mails"] }]);
      at(61, (watch, nowMs) => watch.report({ signs: [sign] }, nowMs));
      expect(stopped(62)).toEqual([]);
    }
  });
});

describe("probes of the stores", () => {
  it("are bounded however often the hub is queried, and stop when usage stops", ({ expect }) => {
    const { count, evaluate } = hub();
    const probes = { surveys: 0, markers: 0 };
    for (let at = 0; at < 3_600; at += 5) {
      if (at < 600) count(at, FINE);
      const { survey, marker } = evaluate(at);
      probes.surveys += Number(survey !== null);
      probes.markers += Number(marker !== null);
    }
    expect(probes).toEqual({ surveys: 3, markers: 13 });
  });

  it("cover ten topics at a time, and the rest in the next probe", ({ expect }) => {
    const { note, evaluate } = hub();
    const topics = Array.from({ length: 12 }, (_, which) => `main/${which}`);
    note(0, ...topics.map((of): HealthSignal => ({ kind: "sent", of, atMs: 1 })));
    const collectStoreStats = [0, 300].map((at) => evaluate(at).survey?.topics.map(({ of }) => of));
    expect(collectStoreStats).toEqual([topics.slice(0, 10), topics.slice(10)]);
  });
});

describe("a paused group", () => {
  const group = { of: "main/orders", group: "mails" };
  const seen = (isPaused: boolean, seenAtMs: number) =>
    ({ ...group, kind: "paused", isPaused, seenAtMs }) as const;
  const read = (atMs: number) =>
    ({ ...group, kind: "read", atMs, silentMs: 0, isBusy: true }) as const;
  const sent = { kind: "sent", of: group.of, atMs: 9 } as const;
  const gauge = ["group_paused", { tenant: "main", topic: "orders", group: "mails" }, 1];

  it("counts as stopped if it has only inherited the pause", ({ expect }) => {
    const { note, stopped } = hub();
    const inherited = (atMs: number) => ({ ...seen(true, atMs), isInherited: true }) as const;
    note(0, inherited(2));
    expect(stopped(1)).toEqual(["mails"]);
    note(2, seen(true, 5), inherited(4));
    expect(stopped(3)).toEqual([]);
  });

  it("counts as stopped only a minute after it is resumed", ({ expect }) => {
    const { note, stopped } = hub();
    note(0, read(1), seen(true, 2), sent);
    expect(stopped(1_000)).toEqual([]);
    note(1_000, seen(false, 10));
    expect([stopped(1_059), stopped(1_060)]).toEqual([[], ["mails"]]);
  });

  it("is probed only after a send that no poll has followed, in case its resume went unreported", ({
    expect,
  }) => {
    const { note, evaluate } = hub();
    const probed = (seconds: number) => evaluate(seconds, false).survey?.topics.length ?? 0;
    note(0, read(1), seen(true, 2));
    expect(probed(1_000)).toBe(0);
    note(1_000, sent);
    expect([1_299, 1_300, 1_301].map(probed)).toEqual([0, 1, 0]);
    note(1_302, { ...seen(true, 10), isFromPoll: true });
    expect(probed(9_000)).toBe(0);
  });

  it("that never had a consumer has a gauge, and never counts as stopped", ({ expect }) => {
    const { note, evaluate } = hub();
    note(0, seen(true, 2), sent);
    expect(evaluate(1).gauges).toEqual([gauge]);
    note(2, seen(false, 10));
    expect(evaluate(1_000)).toMatchObject({ gauges: [], stopped: [] });
  });

  it.for([
    ["an earlier poll", read(2), [gauge]],
    ["an earlier resume", seen(false, 2), [gauge]],
    ["a later poll", read(4), []],
    ["a later resume", seen(false, 4), []],
  ] as const)("has the right gauge, whenever %s is reported", ([, signal, gauges], { expect }) => {
    for (const signals of [
      [signal, seen(true, 3)],
      [seen(true, 3), signal],
    ]) {
      const { note, evaluate } = hub();
      note(0, read(1), ...signals);
      expect(evaluate(1).gauges).toEqual(gauges);
    }
  });
});

describe("a group with alertOnDeadLetters", () => {
  const group = { of: "main/orders", group: "mails" };
  const changed = { ...group, kind: "dead_letters" } as const;
  const read = (alertOnDeadLetters?: boolean) =>
    ({ ...group, kind: "read", atMs: 0, silentMs: 0, isBusy: true, alertOnDeadLetters }) as const;

  function watchingHub() {
    const { at, note, evaluate } = hub();
    note(0, read(true));
    const list = (seconds: number) => evaluate(seconds).deadLetters ?? { due: [], known: [] };
    return {
      note,
      list,
      counts: (seconds: number) => ({
        due: list(seconds).due.length,
        known: list(seconds).known.length,
      }),
      probe(seconds: number, hasDeadLetters: boolean, { due } = list(seconds)) {
        const deadLetters = due.map((watched) => ({ ...watched, hasDeadLetters }));
        at(seconds, (watch, nowMs) => watch.report({ deadLetters }, nowMs));
      },
    };
  }

  it("is probed after activity, and never while it is idle", ({ expect }) => {
    const { note, probe, counts } = watchingHub();
    probe(1, false);
    expect(counts(86_400)).toEqual({ due: 0, known: 0 });
    note(86_401, changed, { ...changed, group: "other" });
    expect(counts(86_401)).toEqual({ due: 1, known: 0 });
  });

  it("is watched by a hub whose state 0.4.0 stored (format 11)", ({ expect }) => {
    const { note, evaluate, stopped } = hub(
      '{"surveyAtMs":0,"marker":null,"markerAtMs":0,"isUsedSinceMarker":false,"isEmptied":false,"streaks":[],"groups":[["main/orders/mails",{"of":"main/orders","group":"mails","readAtMs":1,"sentAtMs":2,"silentMs":30000,"sinceMs":1000000000}]],"gauges":[],"patterns":[],"topics":["main/orders"],"stores":[]}',
    );
    expect([stopped(60), evaluate(60).deadLetters]).toEqual([["mails"], { due: [], known: [] }]);
    note(61, read(true));
    expect(evaluate(61).deadLetters?.due).toMatchObject([group]);
  });

  it("is probed every five minutes while it has dead letters", ({ expect }) => {
    const { probe, counts } = watchingHub();
    probe(0, true);
    expect([counts(299), counts(300).due]).toEqual([{ due: 0, known: 1 }, 1]);
  });

  it("is probed again if it changed during a probe", ({ expect }) => {
    const { note, probe, list, counts } = watchingHub();
    const before = list(1);
    note(1, changed);
    probe(1, false, before);
    expect(counts(1).due).toBe(1);
  });

  it("is forgotten when its own consumer opts out, but not when another polls", ({ expect }) => {
    const { note, probe, counts } = watchingHub();
    note(1, read());
    probe(1, true);
    expect(counts(1).known).toBe(1);
    note(2, read(false));
    expect(counts(2)).toEqual({ due: 0, known: 0 });
  });

  const others = (length: number) =>
    Array.from({ length }, (_, n) => ({ ...read(true), of: `t${n}/orders` }));

  it("goes before 1,000 healthy tenants, both to raise its alert and to end it", ({ expect }) => {
    const { note, probe, list } = watchingHub();
    const tooEarly = list(0);
    probe(0, false);
    note(1, ...others(1_000));
    note(1, ...others(100).map(({ of }) => ({ ...changed, of, newLetter: "possible" as const })));
    note(2, { ...changed, newLetter: "certain" }, read(true));
    probe(2, false, tooEarly);
    const due = list(3).due.slice(0, 1);
    expect(due).toMatchObject([group]);
    probe(3, true, { due, known: [] });
    note(4, changed);
    expect(list(4).due[0]).toMatchObject(group);
  });

  it("gets its turn beside alerting groups, if an older Worker reports its dead letter", ({
    expect,
  }) => {
    const { note, probe, list } = watchingHub();
    probe(0, false);
    note(1, ...others(50));
    probe(1, true);
    note(2, changed);
    note(3, ...others(50).map(({ of }) => ({ ...changed, of, newLetter: "certain" as const })));
    expect(list(3).due).toContainEqual(expect.objectContaining(group));
  });

  it("keeps its alert during a pause", ({ expect }) => {
    const { note, probe, counts } = watchingHub();
    probe(0, true);
    note(1, { ...group, kind: "paused", isPaused: true, seenAtMs: 1 });
    expect(counts(1).known).toBe(1);
  });

  it("keeps its alert however many other groups are active", ({ expect }) => {
    const { note, probe, counts } = watchingHub();
    probe(0, true);
    note(1, ...Array.from({ length: WATCHED_MAX }, (_, n) => ({ ...read(true), group: `g${n}` })));
    expect(counts(1)).toEqual({ due: 50, known: 1 });
  });

  it("is still probed first, however many other groups become active", ({ expect }) => {
    const { note, list } = watchingHub();
    note(1, ...Array.from({ length: WATCHED_MAX }, (_, n) => ({ ...read(true), group: `g${n}` })));
    expect(list(1).due[0]).toMatchObject(group);
  });
});

describe("with more groups than the hub can watch", () => {
  const of = "shop/orders";
  const ms = (seconds: number) => START_MS + seconds * 1_000;
  const poll = (topic: string, seconds: number, more = {}): HealthSignal => {
    const times = { atMs: ms(seconds), silentMs: 0 };
    return { kind: "read", of: topic, group: "mails", isBusy: false, ...times, ...more };
  };
  const delayed = (topic: string, seconds: number): HealthSignal => {
    return { kind: "delayed", of: topic, dueAtMs: ms(seconds), lastDueAtMs: ms(seconds) };
  };
  const topics = (count: number, tenants = count) =>
    Array.from({ length: count }, (_, n) => `tenant-${n % tenants}/topic-${n}`);
  const sizes = ({ at }: ReturnType<typeof hub>) =>
    at(0, ({ stored }) =>
      [stored.groups, stored.watched, stored.lastDue].map((all) => all?.length),
    );

  it("a group that stopped minutes before its message raises the alert, and keeps it", ({
    expect,
  }) => {
    const state = hub();
    const othersPoll = (seconds: number) =>
      state.note(seconds, ...topics(WATCHED_MAX + 100).map((topic) => poll(topic, seconds)));
    state.note(0, poll(of, 0));
    othersPoll(1);
    othersPoll(299);
    state.note(300, { kind: "sent", of, atMs: ms(300) });
    for (const seconds of [360, 900]) {
      othersPoll(seconds);
      expect(state.evaluate(seconds).stopped).toEqual([{ of, group: "mails" }]);
    }
    expect(sizes(state)).toEqual([WATCHED_MAX, 0, 0]);
  });

  it("one tenant leaves half of each list to the others", ({ expect }) => {
    const state = hub();
    const fill = (topic: string) => [
      poll(topic, 0, { alertOnDeadLetters: true }),
      delayed(topic, 9),
    ];
    state.note(0, ...topics(WATCHED_MAX / 2 + 100, 1).flatMap(fill), ...fill(of));
    expect(sizes(state)).toEqual([2_001, 2_001, 2_001]);
  });

  it("it says so until there is room again", ({ expect }) => {
    const { note, evaluate } = hub();
    note(0, ...topics(WATCHED_MAX).map((topic) => poll(topic, 0)));
    expect(evaluate(1).unwatched).toBeUndefined();
    note(2, poll(of, 2));
    expect(evaluate(86_400).unwatched).toBe(of);
    note(86_401, { kind: "gone", of: "tenant-0/topic-0" });
    expect(evaluate(86_402).unwatched).toBeUndefined();
  });

  it("it probes inactive groups once a day, to find those that were deleted", ({ expect }) => {
    const { at, note, evaluate } = hub();
    const all = topics(WATCHED_MAX / 2, 1);
    const probed = (seconds: number) => evaluate(seconds, false).survey?.topics.map(({ of }) => of);
    // A consumer's isolate reports its last poll after another isolate has reported the deletion.
    for (const topic of all.slice(0, 15)) note(0, { kind: "gone", of: topic }, poll(topic, 0));
    note(0, ...all.slice(15).map((topic) => poll(topic, 0, { silentMs: 1e9 })));
    expect(probed(100)).toBeUndefined();
    note(100, poll("tenant-0/new", 100));
    expect([101, 102, 103].map(probed)).toEqual([all.slice(0, 10), all.slice(10, 15), undefined]);
    expect(probed(90_000)).toBeUndefined();
    note(90_000, poll("tenant-0/new", 90_000));
    expect(probed(90_001)).toEqual(all.slice(0, 10));
    const signs = [{ kind: "gone", of: "tenant-0/topic-0", group: "mails" }] as const;
    at(90_001, (watch, nowMs) => watch.report({ signs }, nowMs));
    note(90_002, poll("tenant-0/new", 90_002), {
      kind: "sent",
      of: "tenant-0/new",
      atMs: ms(90_003),
    });
    expect(evaluate(90_100).stopped).toEqual([{ of: "tenant-0/new", group: "mails" }]);
  });

  it("it says for an hour that an isolate has dropped a signal", ({ expect }) => {
    const { note, evaluate } = hub();
    note(0, { kind: "dropped", of });
    expect([3_599, 3_600].map((at) => evaluate(at).unwatched)).toEqual([of, undefined]);
  });

  it("a due time outlasts those of other topics, until the group has polled", ({ expect }) => {
    const state = hub();
    state.note(0, poll(of, 0), delayed(of, 5_000));
    state.note(1, ...topics(WATCHED_MAX).map((topic) => delayed(topic, 10)));
    expect([state.evaluate(2, false).unwatched, sizes(state)]).toEqual([
      topics(WATCHED_MAX).at(-1),
      [1, 0, WATCHED_MAX],
    ]);
    expect(state.evaluate(9_000, false).survey?.topics).toEqual([{ of, groups: ["mails"] }]);
    expect(sizes(state)).toEqual([1, 0, 1]);
  });

  it.for([
    { more: { alertOnDeadLetters: true }, count: 50 },
    { more: { hasMore: true }, count: 20 },
  ])("it says when the probes for $more fall behind", ({ more, count }, { expect }) => {
    const isBehind = (groups: number) => {
      const { note, evaluate } = hub();
      note(0, ...topics(groups).map((topic) => poll(topic, 0, more)));
      return evaluate(60, false).isBehind;
    };
    expect([isBehind(count), isBehind(count + 1)]).toEqual([false, true]);
  });

  it("the groups that 0.8.0 stored count towards their tenant's share", ({ expect }) => {
    const state = hub(
      '{"surveyAtMs":0,"marker":null,"markerAtMs":0,"isUsedSinceMarker":false,"isEmptied":false,"streaks":[],"groups":[["tenant-0/a/mails",{"of":"tenant-0/a","group":"mails","readAtMs":1,"sentAtMs":2,"silentMs":30000,"sinceMs":1000000000}]],"lastDue":[],"watched":[],"gauges":[],"patterns":[],"topics":["tenant-0/a"],"stores":[]}',
    );
    state.note(1, ...topics(WATCHED_MAX, 1).map((topic) => poll(topic, 1)));
    expect([state.stopped(60), sizes(state)]).toEqual([["mails"], [2_000, 0, 0]]);
  });
});

/** @module The steps in an app's life. Each one changes the real app and the model, and `check` compares the two. */
import { join } from "node:path";
import { expect, vi } from "vitest";
import type { BackupOptions } from "../../cli/backup/backup-folder.ts";
import { exportAll } from "../../cli/backup/export-all.ts";
import { importAll } from "../../cli/backup/import-all.ts";
import { Deployment, type DeploymentOptions, HOUR_MS, type Outcome } from "./deployment.ts";
import { Model, type Release, SETTINGS, type Setting, type Snapshot } from "./model.ts";

/** Picks one of the choices, with the life's seeded PRNG. */
export type Picker = <Choice>(choices: readonly Choice[]) => Choice;

export interface LifeOptions extends Omit<DeploymentOptions, "onMessage"> {
  readonly pick: Picker;
  readonly flushRedis: () => Promise<unknown>;
}

/** How many handlers a deploy removes and adds, and whether it changes numbers. */
export interface Change {
  readonly removes: number;
  readonly adds: number;
  readonly changesNumbers: boolean;
}

const PATIENT = { timeout: 30_000, interval: 25 };

export class Life {
  /** What has happened, for the message of a failure. */
  readonly history: string[] = [];
  readonly #options: LifeOptions;
  readonly #app: Deployment;
  readonly #model: Model;
  #previous: Release;
  #backup: (Snapshot & { readonly file: string }) | undefined;
  /** Makes every message, name and number unique. */
  #counter = 100;
  /** The messages that a handler does not finish at once. */
  readonly #outcomes = new Map<number, Outcome>();
  /** What the handlers have finished, until the model learns of it. */
  readonly #handled: [handler: string, message: number][] = [];
  readonly #deadLetters = new Set<number>();
  /** The handlers that were replaced at some time, whose groups need no cleanup. */
  readonly #replaced = new Set<string>();

  constructor(options: LifeOptions) {
    this.#options = options;
    this.#app = new Deployment({
      ...options,
      folder: join(options.folder, "objects"),
      onMessage: (handler, message) => {
        const outcome = this.#outcomes.get(message) ?? "done";
        if (outcome !== "later") this.#handled.push([handler, message]);
        if (outcome === "dead") this.#deadLetters.add(message);
        return outcome;
      },
    });
    const numbers = { policy: 100, topic: 100, consumedTopic: 100 };
    this.#previous = { numbers, handlers: { first: { from: undefined } } };
    this.#model = new Model(this.#previous);
  }

  start(): Promise<void> {
    return this.#app.run([this.#model.release]);
  }

  stop(): Promise<void> {
    return this.#app.stop();
  }

  deploy(change: Change): Promise<void> {
    return this.#switchTo(this.#edit(change), "deploy");
  }

  rollBack(): Promise<void> {
    return this.#switchTo(this.#previous, "roll back to");
  }

  async deployGradually(change: Change, { isAborted }: { isAborted: boolean }): Promise<void> {
    const versions = [this.#model.release, this.#edit(change)] as const;
    const [current, next] = versions;
    const survivor = isAborted ? current : next;
    this.#log(`deploy gradually${isAborted ? " and abort" : ""}`, next);
    await this.#app.run(versions, this.#options.pick([...Array(24).keys()]));
    const sent: number[] = [];
    for (const version of [0, 1, 0, 1]) sent.push((await this.#visit(version)).message);
    // A restart would interrupt running calls, which may then repeat even without a rename.
    await vi.waitFor(async () => {
      for (const name of Object.keys({ ...current.handlers, ...next.handlers })) {
        if (name in current.handlers && name in next.handlers) await this.#expectIdle(name);
        else
          expect((await this.#inFlight(name)).map(({ state }) => state)).not.toContain("running");
      }
    }, PATIENT);
    await this.#app.run([survivor]);
    this.#model.deployGradually(next, survivor, { sent, handled: this.#handled.splice(0) });
    this.#noteReplaced(current, next);
    if (isAborted) this.#noteReplaced(next, current);
    else this.#previous = current;
  }

  async changeSettings(): Promise<void> {
    const { kv } = this.#app;
    const value = this.#next();
    this.#log("an operator sets every number to", value);
    const policy = { algorithm: this.#options.algorithm, limit: value, windowMs: 60_000 };
    const changed = await kv.request("PUT /rate-limiting/policies/{policy}", {
      path: { policy: "api" },
      body: { ...policy, onError: "closed" },
    });
    expect(changed.error).toBeUndefined();
    const topics = this.#model.handlers.length > 0 ? ["audit", "orders"] : ["audit"];
    const body = { retentionMs: value * HOUR_MS };
    for (const topic of topics) {
      const { error } = await kv.request("PUT /line-streams/topics/{topic}", {
        path: { topic },
        body,
      });
      expect(error).toBeUndefined();
    }
    for (const setting of this.#settings) this.#model.inForce[setting] = [value];
  }

  async pause(): Promise<void> {
    if (this.#model.handlers.length === 0) return;
    const name = this.#options.pick(this.#model.handlers);
    this.#log("pause", name);
    await this.#group(name).pause();
    this.#model.group(name).isPaused = true;
  }

  /** Resumes every handler, and lets the messages succeed that have failed so far. */
  async recover(): Promise<void> {
    this.#log("resume and retry all", this.#model.handlers);
    for (const [message, outcome] of this.#outcomes) {
      if (outcome === "later") this.#outcomes.delete(message);
    }
    for (const name of this.#model.handlers) {
      this.#model.group(name).isPaused = false;
      await this.#group(name).resume();
    }
  }

  async backUp(): Promise<void> {
    const file = join(this.#options.folder, `backup-${this.#next()}`);
    this.#log("back up", this.#model.release.numbers);
    expect(await exportAll(this.#transfer(file))).toMatchObject({ isComplete: true });
    this.#backup = { ...this.#model.snapshot(), file };
  }

  async merge(): Promise<void> {
    expect.assert(this.#backup !== undefined);
    this.#log("merge the backup of", this.#backup.declared);
    await importAll({ ...this.#transfer(this.#backup.file), isMerging: true });
    this.#model.merge(this.#backup);
  }

  async loseRedis(): Promise<void> {
    this.#log("Redis loses its data under", this.#model.handlers);
    await this.#app.stop();
    await this.#options.flushRedis();
    const hasPolicies = this.#options.policyStore === "redis";
    this.#model.loseData(SETTINGS.filter((setting) => hasPolicies || setting !== "policy"));
    this.#deadLetters.clear();
    await this.start();
  }

  /** Sends traffic, waits until the handlers are idle, and compares the app with the model. */
  async check(): Promise<void> {
    const limits: (number | undefined)[] = [];
    for (const _visitor of [1, 2]) {
      const { message, limit } = await this.#visit();
      this.#model.send(message);
      limits.push(limit);
    }
    await this.#untilIdle();
    for (const [name, message] of this.#handled.splice(0)) this.#model.handle(name, message);
    for (const name of this.#model.handlers) {
      const { owed, isPaused } = this.#model.group(name);
      const waiting = new Set((await this.#inFlight(name)).map(({ payload }) => payload));
      if (!isPaused) expect([...owed.difference(waiting)], `what ${name} has skipped`).toEqual([]);
    }
    for (const setting of this.#settings) {
      const value = await vi.waitFor(async () => {
        const stored = await this.#read(setting);
        expect(this.#model.inForce[setting], `the values of the ${setting}`).toContain(stored);
        return stored;
      }, PATIENT);
      this.#model.inForce[setting] = [value];
    }
    expect(limits.at(-1), "the limit of a check").toBe(this.#model.inForce.policy[0]);
  }

  /** Checks that no dead letter is out of reach, and that no group with a successor holds messages back. */
  async checkLeftovers(): Promise<void> {
    await this.recover();
    await this.#untilIdle();
    const { groups } = await this.#app.kv.topic("orders").stats();
    const reachable = new Set<unknown>();
    for (const { group } of groups) {
      for await (const { payload } of this.#group(group).deadLetters()) reachable.add(payload);
    }
    expect([...this.#deadLetters.difference(reachable)], "the lost dead letters").toEqual([]);

    const { handlers, release } = this.#model;
    const isRemoved = (name: string) =>
      !handlers.includes(name) && (this.#model.groups.has(name) || !this.#replaced.has(name));
    const removed = groups.map(({ group }) => group).filter(isRemoved);
    this.#log("lower maxLength to 1, and delete", removed);
    for (const name of removed) await this.#group(name).destroy();
    await this.#app.run([{ ...release, maxLength: 1 }]);
    for (const _visitor of [1, 2, 3, 4, 5, 6]) {
      await this.#visit(0, "done");
      await this.#untilIdle();
    }
  }

  /** Without a handler, the code says nothing about their topic. */
  get #settings(): readonly Setting[] {
    return SETTINGS.filter((one) => one !== "consumedTopic" || this.#model.handlers.length > 0);
  }

  #edit({ removes, adds, changesNumbers }: Change): Release {
    const { pick } = this.#options;
    const numbers = { ...this.#model.release.numbers };
    const handlers = { ...this.#model.release.handlers };
    for (let n = 0; n < removes && Object.keys(handlers).length > 0; n += 1)
      delete handlers[pick(Object.keys(handlers))];
    for (let n = 0; n < adds; n += 1)
      handlers[`h${this.#next()}`] = { from: pick([undefined, "latest", "earliest"] as const) };
    const changed = changesNumbers ? pick([SETTINGS, [pick(SETTINGS)]]) : [];
    for (const setting of changed) numbers[setting] = this.#next();
    // The topic's retention leaves the code with its last handler, and returns with the next.
    if (Object.keys(handlers).length === 0 || this.#model.handlers.length === 0)
      numbers.consumedTopic = this.#next();
    return { numbers, handlers };
  }

  async #switchTo(next: Release, verb: string): Promise<void> {
    this.#log(verb, next);
    this.#previous = this.#model.release;
    this.#noteReplaced(this.#previous, next);
    await this.#app.run([next]);
    this.#model.deploy(next);
  }

  #noteReplaced(from: Release, to: Release): void {
    const [before, after] = [
      new Set(Object.keys(from.handlers)),
      new Set(Object.keys(to.handlers)),
    ];
    for (const name of after) this.#replaced.delete(name);
    if (!after.isSubsetOf(before))
      for (const name of before.difference(after)) this.#replaced.add(name);
  }

  async #visit(
    version = 0,
    outcome = this.#options.pick<Outcome>(["done", "done", "done", "later", "dead"]),
  ) {
    const message = this.#next();
    this.#log(`  send ${message}:`, outcome);
    this.#outcomes.set(message, outcome);
    const { limit, error } = await this.#app.visit(message, version);
    expect(error, "the error of a request").toBeUndefined();
    return { message, limit };
  }

  #untilIdle(): Promise<void> {
    return vi.waitFor(async () => {
      for (const name of this.#model.handlers) await this.#expectIdle(name);
    }, PATIENT);
  }

  /** Throws unless the handler is paused like the model's, or has nothing left but messages that fail for now. */
  async #expectIdle(name: string): Promise<void> {
    const { groups } = await this.#app.kv.topic("orders").stats();
    const stats = groups.find(({ group }) => group === name);
    expect.assert(stats !== undefined, `${name} has no group`);
    const { isPaused } = this.#model.group(name);
    expect(Boolean(stats.pausedAt), `whether ${name} is paused`).toBe(isPaused);
    if (isPaused) return;
    expect(stats.lag, `the lag of ${name}`).toBe(0);
    const unfinished = (await this.#inFlight(name)).filter(
      ({ payload, state, nextAttemptAt }) =>
        this.#outcomes.get(payload) !== "later" ||
        state !== "retrying" ||
        (nextAttemptAt ?? 0) < Date.now() + HOUR_MS / 2,
    );
    for (const message of unfinished) {
      if (message.state === "retrying" && !this.#outcomes.has(message.payload))
        await this.#group(name).retryNow(message);
    }
    expect(unfinished, `the unfinished messages of ${name}`).toEqual([]);
  }

  /** A group that a gradual deploy has not created yet has none. */
  async #inFlight(name: string) {
    const { groups } = await this.#app.kv.topic("orders").stats();
    const exists = groups.some(({ group }) => group === name);
    return exists ? await Array.fromAsync(this.#group(name).inFlight()) : [];
  }

  async #read(setting: Setting): Promise<number> {
    const { kv } = this.#app;
    if (setting === "policy") {
      const path = { policy: "api" };
      return (await kv.request("GET /rate-limiting/policies/{policy}", { path })).data?.limit ?? 0;
    }
    const path = { topic: setting === "topic" ? "audit" : "orders" };
    const { data } = await kv.request("GET /line-streams/topics/{topic}", { path });
    return (data?.retentionMs ?? 0) / HOUR_MS;
  }

  #transfer(file: string): BackupOptions {
    return {
      file,
      copy: "",
      clientOf: () => this.#app.kv,
      keyTenant: "main",
      tenants: ["main"],
      patterns: ["line-streams", "rate-limiting"],
      log() {},
      onProgress() {},
      signal: new AbortController().signal,
    };
  }

  #group(name: string) {
    return this.#app.kv.topic<number>("orders").group(name);
  }

  #next(): number {
    this.#counter += 1;
    return this.#counter;
  }

  #log(text: string, value: unknown): void {
    this.history.push(`${text} ${JSON.stringify(value)}`);
  }
}

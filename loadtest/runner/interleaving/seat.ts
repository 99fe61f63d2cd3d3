/**
 * @module
 * The lab's side of one journey that takes turns. The journey asks for each turn with an HTTP request, which also ends
 * its previous turn (`protocol/tasks.ts`). The seat holds that request until the turn begins.
 */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { TURN } from "../../protocol/tasks.ts";

export interface Turn {
  readonly round: number;
  /** Unix times in milliseconds. */
  readonly startMs: number;
  readonly endMs: number;
  /** The number of requests that were sent. */
  readonly requests: number;
}

/** A waiting journey is told to ask again after this time, which is shorter than its request timeout. */
const WAIT_MS_MAX = 10_000;

export class Seat {
  /** The turns so far in which requests were sent. */
  readonly turns: Turn[] = [];
  readonly #server = createServer((request, response) => this.#onAsk(request.url, response));
  #waiting: ServerResponse | null = null;
  #onChange = () => {};
  #sent = 0;
  #isDone = false;
  #isEnded = false;

  /** Listens on loopback, and returns the URL at which the journey asks for its turns. */
  async open(): Promise<string> {
    // Otherwise, a slow turn could end just as its idle connection is closed, and lose the request for the next one.
    this.#server.keepAliveTimeout = 0;
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/turn`;
  }

  isDone(): boolean {
    return this.#isDone;
  }

  sent(): number {
    return this.#sent;
  }

  /** Resolves once the journey is waiting for a turn, or wants no more. */
  async ready(): Promise<void> {
    while (this.#waiting === null && !this.#isDone) {
      await new Promise<void>((resolve) => {
        this.#onChange = resolve;
      });
    }
  }

  /** Lets the journey send at most `requests` requests. Returns its turn, or `null` if it sent none. */
  async play(round: number, requests: number): Promise<Turn | null> {
    await this.ready();
    if (this.#isDone) return null;
    const [startMs, sentBefore] = [Date.now(), this.#sent];
    this.#reply(requests);
    await this.ready();
    const turn = { round, startMs, endMs: Date.now(), requests: this.#sent - sentBefore };
    if (turn.requests === 0) return null;
    this.turns.push(turn);
    return turn;
  }

  /** Tells the journey that there are no more turns. Until then it waits, so that its final checks disturb no one. */
  end(): void {
    this.#isEnded = true;
    this.#reply(TURN.end);
  }

  /** Call this when the journey has exited, even if it failed. */
  close(): void {
    this.#isDone = true;
    this.#onChange();
    this.#server.close().closeAllConnections();
  }

  #onAsk(url: string | undefined, response: ServerResponse): void {
    const [, sent, isLast] = /^\/turn\?sent=(\d+)&last=(true|false)$/.exec(url ?? "") ?? [];
    if (sent === undefined) return void response.writeHead(404).end();
    this.#sent = Number(sent);
    this.#isDone ||= isLast === "true";
    this.#waiting = response;
    const timer = setTimeout(() => {
      if (this.#waiting === response) this.#reply(TURN.notYet);
    }, WAIT_MS_MAX);
    response.once("close", () => clearTimeout(timer));
    if (this.#isEnded) this.#reply(TURN.end);
    this.#onChange();
  }

  #reply(requests: number): void {
    this.#waiting?.end(String(requests));
    this.#waiting = null;
  }
}

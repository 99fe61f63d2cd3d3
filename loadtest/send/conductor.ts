/**
 * @module
 * Gives orders to the virtual users of a running k6 (`../../protocol/orders.ts`). Users without an order wait in an open request.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Over, SendOrder } from "../protocol/orders.ts";
import { answer, VirtualUsers } from "./virtual-users.ts";

/** Requests at a constant rate may begin so much later than the last one was planned. The rest is not sent. */
const LATE_MAX_MS = 5_000;
/** From the order to the first planned request, so that every user has its order by then. */
const LEAD_MS = 100;

/** A load ends with `requests`, or with the first request that would begin after `forMs`. */
export interface OrderedLoad {
  readonly callers: number;
  readonly requests: number | null;
  readonly forMs: number | null;
  readonly perSecond: number | null;
}

export interface CarriedOut {
  /** The requests of the load have the numbers from `first` to below `end`. */
  readonly first: number;
  readonly end: number;
  /** How many of them were sent. */
  readonly count: number;
  /** At a constant rate: how many should have been sent; else `null`. */
  readonly planned: number | null;
  /** Since 1970. */
  readonly startMs: number;
}

export interface Conductor {
  readonly url: string;
  /** Resolves when `users` virtual users wait for an order. */
  ready(users: number): Promise<void>;
  /** Resolves when every request of the load has its answer. */
  carryOut(load: OrderedLoad): Promise<CarriedOut>;
  /** Ends all virtual users. `isStopped`: nothing is verified. */
  end(isStopped: boolean): void;
  /** k6 has ended: whoever waits for it gets this error. */
  abandon(error: Error): void;
  close(): void;
}

/** `keepsData`: the journey need not delete what it created. */
export async function startConductor(keepsData = false): Promise<Conductor> {
  const users = new VirtualUsers();
  let isStopped = false;
  // Only k6 knows the path.
  const path = `/${randomBytes(12).toString("hex")}`;
  const server = createServer((request, reply) => {
    const url = new URL(request.url ?? "/", "http://localhost");
    const number = (name: string) => Number(url.searchParams.get(name));
    if (url.pathname === `${path}/next`) {
      return users.arrive(number("user"), number("sent"), reply);
    }
    if (url.pathname !== `${path}/over`) return void reply.writeHead(404).end();
    answer(reply, { isStopped, keepsData, sent: users.sent } satisfies Over);
  });
  // Users wait for as long as others work.
  server.keepAliveTimeout = 0;
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}${path}`,
    ready: (count) => users.present(count),
    async carryOut(load) {
      await users.present(load.callers);
      const { nextIndex: first, sentCount: before } = users;
      const startMs = Date.now() + (load.perSecond === null ? 0 : LEAD_MS);
      await users.carryOut(
        Array.from({ length: load.callers }, (_, place) =>
          orderOf(load, { first, startMs, place }),
        ),
      );
      const count = users.sentCount - before;
      return { first, end: users.nextIndex, count, planned: plannedOf(load), startMs };
    },
    end(stopped) {
      isStopped = stopped;
      users.end();
    },
    abandon: (error) => users.abandon(error),
    close() {
      server.closeAllConnections();
      server.close();
    },
  };
}

const plannedOf = ({ forMs, perSecond }: OrderedLoad): number | null =>
  perSecond === null ? null : Math.floor((perSecond * (forMs ?? 0)) / 1_000);

/** The users take turns: user `place` of n sends the requests `place`, `place` + n, … of the load. */
function orderOf(
  load: OrderedLoad,
  { first, startMs, place }: { first: number; startMs: number; place: number },
): SendOrder {
  const { callers, requests, forMs, perSecond } = load;
  const total = requests ?? plannedOf(load);
  return {
    kind: "send",
    first: first + place,
    step: callers,
    count: total === null ? Number.MAX_SAFE_INTEGER : Math.ceil((total - place) / callers),
    untilMs:
      forMs === null
        ? Number.MAX_SAFE_INTEGER
        : startMs + forMs + (perSecond === null ? 0 : LATE_MAX_MS),
    pace:
      perSecond === null
        ? null
        : {
            startMs: startMs + (place * 1_000) / perSecond,
            everyMs: (callers * 1_000) / perSecond,
          },
  };
}

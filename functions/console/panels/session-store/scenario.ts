/**
 * @module
 * Ann is signed in on two devices. On each, two tabs add pens to the cart concurrently, and the cart is then compared
 * with the acknowledged edits.
 *
 * The browser has only one session cookie for this page, so the devices take turns. Each gets its own cookie back by
 * replaying its sign-in with the same idempotency key. A new sign-in would end the session of the browser's current
 * cookie, so it is sent without cookies.
 */
import { type Signal, signal } from "@preact/signals";
import { newId } from "../../../../shared/client/platform/new-id.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { InvariantCheck } from "../../demo-runtime/invariant-check.ts";
import { unwrap } from "../../view/unwrap.ts";
import { type Device, isCartCorrect, newDevice } from "./device.ts";

/** The number of pens per SKU, which stays below the cart's limit of 999 per item. */
const PENS_PER_SKU = 900;
const ADD_TO_CART_ROUTE = "POST /session-store/session/cart/{sku}/add";

export class Shopper {
  readonly phone = signal(newDevice("phone", "var(--c1)", newId()));
  readonly laptop = signal(newDevice("laptop", "var(--c2)", newId()));
  readonly edits = signal(0);
  /** The session's idle and absolute timeouts. */
  readonly life = signal<{ readonly idleMs: number; readonly absoluteMs: number } | null>(null);
  /** The message about the guest who signs in, while that scenario plays. */
  readonly visit = signal<string | null>(null);
  /** Checks that each pen is in its cart exactly once. */
  readonly counted = new InvariantCheck();
  /** Checks that every request after the sign-out is rejected. */
  readonly out = new InvariantCheck();
  readonly #context: DemoContext;
  readonly #path: { readonly userId: string };
  /** The idempotency keys of the sign-ins that have created their session. */
  readonly #completedSignIns = new Set<string>();
  /** Whether Ann has signed out. Until then, no session may end. */
  #isSigningOut = false;

  constructor(context: DemoContext) {
    this.#context = context;
    this.#path = { userId: `${context.prefix}-ann` };
    context.addCleanup("DELETE /session-store/users/{userId}/sessions", { path: this.#path });
    for (const device of [this.phone, this.laptop])
      context.every(300, () => this.#takeTurn(device));
  }

  signOutEverywhere(): Promise<void> {
    const { kv, trace } = this.#context;
    return this.#runAsDevice(this.laptop, async () => {
      this.#isSigningOut = true;
      await unwrap(
        kv.request("DELETE /session-store/users/{userId}/sessions", { path: this.#path }),
      );
      trace.mark("signed out", "good");
      // Try the cookie that was valid a moment ago.
      const { error } = await kv.request("GET /session-store/session");
      if (!error || error.code === "no_session") this.out.check(error !== undefined);
      for (const one of [this.phone, this.laptop])
        one.value = { ...one.value, state: "signed out" };
    });
  }

  signInAgain(): Promise<void> {
    return this.#withCookie(async () => {
      this.#context.trace.mark("signed in", "good");
      this.#isSigningOut = false;
      for (const one of [this.phone, this.laptop]) {
        one.value = newDevice(one.value.name, one.value.colour, newId());
      }
    });
  }

  /** A visitor fills a cart, and then signs in as Ann: the cart must come with her. */
  async signInWithCart(): Promise<void> {
    const { kv, prefix, pause } = this.#context;
    const { userId } = this.#path;
    this.visit.value = "A visitor puts 3 pens into a cart, and then signs in as Ann …";
    const runVisit = async () => {
      // If the sign-in fails, the visitor's session expires by itself.
      const visitor = { userId: `${prefix}-visitor`, guest: true, idleMs: 60_000 };
      await unwrap(this.#signIn({ body: visitor, idempotencyKey: newId() }));
      await unwrap(kv.request(ADD_TO_CART_ROUTE, { path: { sku: "pen" }, body: { quantity: 3 } }));
      await unwrap(kv.request("POST /session-store/sessions", { body: { userId, adopt: true } }));
      const session = await unwrap(kv.request("GET /session-store/session"));
      await unwrap(kv.request("DELETE /session-store/session"));
      this.counted.check(session.userId === userId && session.cart["pen"] === 3);
      this.visit.value =
        "**The cart carried over:** the 3 pens that Ann chose before she signed in are still there.";
    };
    // The pause gives the user time to read.
    const visitFinished = this.#withCookie(runVisit).then(() => pause(6_000));
    await visitFinished.finally(() => (this.visit.value = null));
  }

  /** Runs `work` with exclusive use of this browser's session cookie, even across tabs. */
  async #withCookie(work: () => Promise<void>): Promise<void> {
    await navigator.locks.request("session cookie", { signal: this.#context.signal }, work);
  }

  /** @param work runs with the device's cookie. It receives the error code if the sign-in was rejected */
  #runAsDevice(device: Signal<Device>, work: (errorCode?: string) => Promise<void>): Promise<void> {
    return this.#withCookie(async () => {
      const { name, signIn: idempotencyKey } = device.value;
      const signIn = { body: { ...this.#path, device: name }, idempotencyKey };
      await work((await this.#signIn(signIn)).error?.code);
    });
  }

  async #signIn(input: { body: { userId: string }; idempotencyKey: string }) {
    const { kv, withoutCookies } = this.#context;
    if (!this.#completedSignIns.has(input.idempotencyKey)) {
      const created = await withoutCookies.request("POST /session-store/sessions", input);
      if (created.error) return created;
      this.#completedSignIns.add(input.idempotencyKey);
    }
    return await kv.request("POST /session-store/sessions", input);
  }

  #takeTurn(device: Signal<Device>): Promise<void> {
    return this.#runAsDevice(device, async (errorCode) => {
      if (errorCode !== undefined && errorCode !== "session_ended") return;
      if (device.value.state === "signed out") {
        this.out.check(errorCode !== undefined);
        this.#context.trace.tick(`${device.value.name} 1`, "var(--line)");
      } else if (errorCode === undefined) await this.#shop(device);
      // The session ended unexpectedly, and its cart is lost.
      else if (!this.#isSigningOut) this.counted.check(false);
    });
  }

  /** Adds a pen from both tabs at once, and then checks that the cart contains every acknowledged pen. */
  async #shop(device: Signal<Device>): Promise<void> {
    const { kv, trace } = this.#context;
    const { name, colour, pens, unsure } = device.value;
    const path = { sku: `pen-${Math.floor((pens + unsure) / PENS_PER_SKU) + 1}` };
    const add = async (tab: number) => {
      const { error } = await kv.request(ADD_TO_CART_ROUTE, { path, body: { quantity: 1 } });
      const now = device.value;
      if (error === undefined) {
        this.edits.value += 1;
        trace.tick(`${name} ${tab}`, colour);
        device.value = { ...now, state: "signed in", pens: now.pens + 1 };
      } else if (error.outcome !== "not_applied") device.value = { ...now, unsure: now.unsure + 1 };
    };
    await Promise.all([add(1), add(2)]);
    const { data } = await kv.request("GET /session-store/session");
    if (data === undefined) return;
    const { createdAt, lastSeenAt, idleExpiresAt, absoluteExpiresAt, cart } = data;
    this.life.value = {
      idleMs: idleExpiresAt - lastSeenAt,
      absoluteMs: absoluteExpiresAt - createdAt,
    };
    this.counted.check(isCartCorrect(device.value, cart));
  }
}

import type { JsonOf } from "../../../shared/client/methods/json-of.ts";
import type { RegisteredName, RegisteredType } from "../../../shared/client/register.ts";
import { tenantNote } from "../../../shared/kernel/tenant-names.ts";
import { traced } from "../../../shared/kernel/trace-hook.ts";
import { fromStoredTenant } from "../../runtime/main-redis.ts";
import { type Cart, SessionCart } from "../cart.ts";
import { type Change, exceededLimit, type Fields } from "../changes.ts";
import type { SessionAccess } from "../context.ts";
import {
  type CookieContext,
  formatCookieDeletion,
  type SessionCookie,
  setCookie,
  verifyCookie,
} from "../cookie.ts";
import { fieldJson } from "../fields.ts";
import { rejectionError, withFailureResponse } from "../http/middleware-problems.ts";
import { cookieLifetimeMs, type Session } from "../record.ts";
import { endSession, endSessions } from "../revoke.ts";
import { ROTATION_REASONS, type RotationReason, rotateSession } from "../rotate.ts";
import { type UpdateOptions, type UpdateSessionResult, updateSession } from "../update.ts";
import type { CurrentSession, SaveFailure } from "./current-session.ts";
import { emitSessionEvent } from "./session-events.ts";

/** Implements the session that routes get. Its other members are for the middleware. */
export class LoadedSession implements CurrentSession {
  readonly publicId: string;
  readonly userId: string;
  readonly tenant: string;
  readonly isGuest: boolean;
  readonly createdAtMs: number;
  readonly absoluteExpiresAtMs: number;
  /** Whether the route has failed, or some of its changes could not be saved. */
  hasLostChanges = false;
  /** Whether the sign-in that created the session has been undone. */
  isAbandoned = false;
  /** Whether the route has returned, so that no response is left to report a rejected save. */
  isSavedInBackground = false;
  /**
   * Builds a new context for each write, because the deadline of the first read may have passed by the time a slow
   * route finishes.
   */
  #getAccess: () => SessionAccess;
  readonly #cart: SessionCart;
  #fields: Map<string, string>;
  readonly #changedFields = new Set<string>();
  #cookie: SessionCookie;
  /** The cookie from the latest rotation in this request, or null if there was none. */
  #rotatedCookie: string | null = null;
  #isEnded = false;
  /** The latest save that is still running. */
  #saving: Promise<SaveFailure | null> | null = null;
  /** The cookie that Redis rejected during a write, or null if none was rejected. */
  #invalidatedCookie: SessionCookie | null = null;
  /** The request's other valid cookies, whose sessions a sign-out ends too. */
  readonly #ignoredCookies: readonly SessionCookie[];

  constructor(
    access: () => SessionAccess,
    cookie: SessionCookie,
    readResult: { readonly session: Session },
    ignoredCookies: readonly SessionCookie[] = [],
  ) {
    this.#ignoredCookies = ignoredCookies;
    this.#getAccess = access;
    this.#cookie = cookie;
    this.tenant = fromStoredTenant(cookie.tenant);
    this.#fields = new Map(readResult.session.data);
    this.#cart = new SessionCart(readResult.session, (options) =>
      withFailureResponse(
        { action: "a cart change", tenant: this.tenant },
        () => this.#update(options),
        "unknown",
      ),
    );
    this.publicId = readResult.session.publicId;
    this.userId = readResult.session.userId;
    this.isGuest = readResult.session.isGuest ?? false;
    this.createdAtMs = readResult.session.createdAtMs;
    this.absoluteExpiresAtMs = readResult.session.absoluteExpiresAtMs;
  }

  get cart(): Cart {
    return this.#cart;
  }

  get<Name extends string = string>(
    field: RegisteredName<"session", Name>,
  ): JsonOf<RegisteredType<"session", Name>> | undefined {
    const json = this.#fields.get(field);
    return json === undefined ? undefined : JSON.parse(json);
  }

  set<Name extends string = string>(
    field: RegisteredName<"session", Name>,
    value: RegisteredType<"session", Name>,
  ): void {
    const json = fieldJson(field, value);
    if (this.isSavedInBackground) assertWithinLimits([...new Map(this.#fields).set(field, json)]);
    this.#fields.set(field, json);
    this.#markChanged(field);
  }

  unset<Name extends string = string>(field: RegisteredName<"session", Name>): void {
    if (this.#fields.delete(field)) this.#markChanged(field);
  }

  #markChanged(field: string): void {
    this.#changedFields.add(field);
    emitSessionEvent(this, "field");
  }

  async rotateOrThrow(reason: RotationReason = "periodic"): Promise<void> {
    // A misspelled "login" would leave the old cookie valid.
    if (!ROTATION_REASONS.includes(reason)) {
      throw new TypeError(
        `the reason must be "login" or "periodic", not ${JSON.stringify(reason)}`,
      );
    }
    emitSessionEvent(this, "rotating");
    const rotated = await withFailureResponse({ action: "a rotation", tenant: this.tenant }, () =>
      traced("session-store.middleware-rotate", () =>
        rotateSession(this.#getAccess(), this.#cookie, reason),
      ),
    );
    if (rotated.kind === "unknown_secret")
      throw rejectionError("signing_secret_unknown", "applied");
    if (rotated.kind === "no_session")
      throw rejectionError("no_session", rotated.isAmbiguous ? "unknown" : "not_applied");
    this.#rotatedCookie = rotated.cookie;
    this.#cookie = verifyCookie(rotated.cookie, this.#getAccess()) ?? this.#cookie;
    emitSessionEvent(this, "rotation");
  }

  async endOrThrow(): Promise<void> {
    const { kind } = await withFailureResponse({ action: "a sign-out", tenant: this.tenant }, () =>
      traced("session-store.middleware-end", async () => {
        // A sign-out right after a sign-in also ends the session before it.
        const access = { ...this.#getAccess(), isSignInPending: false };
        await endSessions(access, this.#ignoredCookies);
        return await endSession(access, this.#cookie);
      }),
    );
    if (kind === "left_behind") throw rejectionError("no_session");
    this.#markEnded();
  }

  /** Ends this session alone. Its cookie is withdrawn first, so that the browser does not get it even if Redis fails. */
  async abandon(state: Pick<SessionAccess, "isSignInPending">): Promise<void> {
    if (this.#isEnded) return;
    this.isAbandoned = true;
    this.#markEnded();
    await endSession({ ...this.#getAccess(), ...state }, this.#cookie);
  }

  #markEnded(): void {
    this.#isEnded = true;
    emitSessionEvent(this, "sign-out");
  }

  /** The changes that are not stored yet. */
  changes(): Change[] {
    if (this.#isEnded) return [];
    return [...this.#changedFields].map((field): Change => {
      const value = this.#fields.get(field);
      const name = `d:${field}` as const;
      return value === undefined ? { kind: "unset", name } : { kind: "set", name, value };
    });
  }

  dropChanges(): void {
    this.#changedFields.clear();
    this.hasLostChanges = true;
  }

  /** Saves run in order, and each reports the failure of one that it had to wait for. */
  async save(): Promise<SaveFailure | null> {
    const saving =
      this.#saving?.then(async (earlier) => (await this.#storeChanges()) ?? earlier) ??
      this.#storeChanges();
    this.#saving = saving;
    try {
      const failure = await saving;
      if (failure !== null) this.hasLostChanges = true;
      return failure;
    } catch (error) {
      this.hasLostChanges = true;
      throw error;
    } finally {
      if (this.#saving === saving) this.#saving = null;
    }
  }

  async #storeChanges(): Promise<SaveFailure | null> {
    const changes = this.changes();
    const fields = [...this.#changedFields];
    this.#changedFields.clear();
    if (changes.length === 0) return null;
    const { kind } = await this.#update({ changes }).catch((error: unknown) => {
      // Otherwise the next save would succeed without them.
      for (const field of fields) this.#changedFields.add(field);
      throw error;
    });
    switch (kind) {
      case "done":
        return null;
      case "no_session":
      case "too_large":
      case "too_many_fields":
        console.error(
          `session-store: save()${tenantNote(this.tenant)} failed and returned "${kind}". The changed fields were not stored.`,
        );
        return kind;
      default:
        throw new TypeError(`unexpected result of a field update: ${kind}`);
    }
  }

  async #update(options: UpdateOptions): Promise<UpdateSessionResult> {
    const cookie = this.#cookie;
    const updated = await traced("session-store.middleware-save", () =>
      updateSession(this.#getAccess(), cookie, options),
    );
    if (updated.kind === "no_session" && !this.#isEnded) this.#invalidatedCookie = cookie;
    return updated;
  }

  /** Whether a write has found that another request has ended the session, or replaced its cookie. */
  get isLost(): boolean {
    return this.#invalidatedCookie === this.#cookie;
  }

  /** Switches to the session that a sign-in has created in this request. */
  become(...session: ConstructorParameters<typeof LoadedSession>): void {
    // Construct the new session here instead of accepting an instance, because the caller may be another copy of the
    // package, whose private fields this class cannot read.
    const other = new LoadedSession(...session);
    Object.assign(this, other);
    this.#getAccess = other.#getAccess;
    this.#cookie = other.#cookie;
    this.#fields = other.#fields;
    this.#cart.become(other.#cart);
    this.#changedFields.clear();
    this.#rotatedCookie = null;
    this.#isEnded = false;
    emitSessionEvent(this, "sign-in");
  }

  /** Returns the `Set-Cookie` header for a sign-out or rotation by the route, or null if there was neither. */
  setCookie(context: CookieContext): string | null {
    if (this.#isEnded) return formatCookieDeletion(context);
    return this.#rotatedCookie === null
      ? null
      : setCookie(context, this.#rotatedCookie, cookieLifetimeMs(this));
  }
}

function assertWithinLimits(fields: Fields): void {
  const limit = exceededLimit(fields);
  if (limit !== undefined) throw rejectionError(limit);
}

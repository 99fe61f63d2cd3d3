/** @module The rows of each recipe's table of costs. Each sample has a visitor of its own. */

export interface Visitor {
  readonly id: string;
  /** Sends a request such as `POST /hold`, with the visitor's cookies, and returns the body. Throws if it fails. */
  send(route: string, body?: string, headers?: Record<string, string>): Promise<string>;
  /** Calls one of the actions in `host.ts`. */
  host(action: string, ...args: unknown[]): Promise<unknown>;
}

export interface Operation {
  readonly label: string;
  /** If the page has several Workers, it is the one with this text. Default: the first. */
  readonly worker?: string;
  /** Its cost does not count. `run` gets its result. */
  before?(visitor: Visitor): Promise<unknown>;
  run(visitor: Visitor, prepared: unknown): Promise<unknown>;
}

const request =
  (...args: Parameters<Visitor["send"]>) =>
  (visitor: Visitor) =>
    visitor.send(...args);
const handle: Operation["run"] = ({ host }, message) => host("handle", message);
const inAnHour = () => new Date(Date.now() + 3_600_000).toISOString();

const signIn = ({ id, send }: Visitor) => send("POST /sign-in", `email=${id}&password=right`);
const addSeat = ({ host }: Visitor) => host("set", "concert", "seats", 1);
const holdSeat = (visitor: Visitor) => addSeat(visitor).then(() => visitor.send("POST /hold"));
const remind = ({ send }: Visitor) => send(`PUT /reminders/dentist?at=${inAnHour()}`, "Brush");
const subscribe = request("PUT /digest?time=09:00&zone=Asia/Tokyo");
const addCredits = ({ id, host }: Visitor) => host("set", `credits:${id}`, "balance", 10_000);

export const OPERATIONS: Readonly<Record<string, readonly Operation[]>> = {
  "api-keys": [
    {
      label: "A call to `authenticate`",
      async before({ send }) {
        const { secret } = JSON.parse(await send("POST /api-keys"));
        const headers = { Authorization: `Bearer ${secret}` };
        return send("GET /whoami", "", headers).then(() => headers);
      },
      run: ({ send }, headers) => send("GET /whoami", "", Object(headers)),
    },
  ],
  "better-auth": [
    {
      label: "`GET /api/auth/get-session`",
      async before({ id, send }) {
        const user = { name: id, email: `${id}@example.com`, password: "long-enough" };
        const headers = { "Content-Type": "application/json" };
        await send("POST /api/auth/sign-up/email", JSON.stringify(user), headers);
      },
      run: request("GET /api/auth/get-session"),
    },
  ],
  cart: [
    {
      label: "Adding to a cart",
      before: request("POST /cart/pen"),
      run: request("POST /cart/ink"),
    },
  ],
  "cross-site-forms": [
    {
      label: "A sign-in, with its three requests",
      async run({ send }) {
        await send("GET /sso/start");
        await send("POST /sso/callback", "token=signed");
        await send("GET /sso/finish");
      },
    },
  ],
  "customer-webhooks": [
    {
      label: "An order, with one webhook to send",
      before: request("PUT /endpoints/crm", "https://crm.example/hook"),
      run: request("PUT /orders/17"),
    },
  ],
  "delayed-jobs": [
    { label: "Holding a seat", before: addSeat, run: request("POST /hold") },
    { label: "Booking it", before: holdSeat, run: request("POST /book") },
    {
      label: "The handler that releases it",
      before: (visitor) =>
        holdSeat(visitor).then(() => visitor.host("firstTimer", "concert", `seat:${visitor.id}`)),
      run: handle,
    },
    { label: "Moving a reminder", worker: "due-reminders", before: remind, run: remind },
    {
      label: "The handler that sends it",
      worker: "due-reminders",
      before: (visitor) =>
        remind(visitor).then(() => visitor.host("firstTimer", "reminders", visitor.id)),
      run: handle,
    },
    {
      label: "The handler that sends a digest",
      worker: "due-digests",
      before: (visitor) =>
        subscribe(visitor).then(() => visitor.host("firstTimer", "digest-schedules", visitor.id)),
      run: handle,
    },
  ],
  "job-status": [
    { label: "Starting an export", run: request("POST /exports") },
    {
      label: "Its handler, if `runExport` reports no progress",
      async before({ id: userId, send }) {
        const { id } = JSON.parse(await send("POST /exports"));
        return { topic: "requested-exports", payload: { userId, id } };
      },
      run: handle,
    },
    {
      label: "A poll",
      before: async ({ send }) => JSON.parse(await send("POST /exports")).id,
      run: ({ send }, id) => send(`GET /exports/${id}`),
    },
  ],
  "limited-stock": [
    {
      label: "A purchase",
      before: ({ host }) => host("set", "sale", "stock", 1),
      run: request("POST /buy"),
    },
  ],
  "prepaid-credits": [
    {
      label: "An answer",
      before: (visitor) => addCredits(visitor).then(() => visitor.send("POST /answers", "hello")),
      run: request("POST /answers", "hello"),
    },
    {
      label: "An answer within a budget",
      worker: "chat-tokens",
      before: request("POST /chat", "hello"),
      run: request("POST /chat", "hello"),
    },
  ],
  "sign-in": [
    { label: "A sign-in", run: signIn },
    { label: "A signed-in request", before: signIn, run: request("GET /me") },
    {
      label: "A successful login",
      worker: "login-account",
      run: ({ id, send }) => send("POST /login", `email=${id}&password=right`),
    },
  ],
  "weekly-prizes": [{ label: "A score", run: request("POST /scores") }],
};

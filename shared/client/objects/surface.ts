/**
 * @module
 * The methods of the objects, one line each. Their calls (`object-of.ts`), their types (`methods.ts`) and `llms.txt` are made
 * from these lines and the declarations of the endpoints.
 *
 * A line has the HTTP method, the path below the object, and fields of the body. The parameters of the path and these fields
 * are the arguments. All else that the endpoint takes is an option, in the last argument. One mark may follow:
 *
 * | mark | meaning |
 * |---|---|
 * | `?` | the options of this POST go into the query, and not into the body |
 * | `>name` | the method returns this field of the answer |
 * | `*name` | this list goes on in the next page |
 * | `!code` | this problem is an expected answer: the method returns null |
 */

export type Surface = readonly [path: string, lines: Readonly<Record<string, string>>];

export const LEADERBOARD: Surface = [
  "/leaderboard/boards/{board}",
  {
    submit: "POST /scores member score",
    submitAll: "POST /scores/batch scores >results",
    top: "GET /top *entries",
    rank: "GET /members/{member} !no_such_member",
    around: "GET /members/{member}/around !no_such_member",
    among: "POST /rank-among members ?",
    remove: "DELETE /members/{member}",
  },
];

export const RATE_LIMIT: Surface = [
  "/rate-limiting/policies/{policy}",
  {
    check: "POST /check key",
    reserve: "POST /reserve key cost",
    settle: "POST /settle key units",
    usage: "GET /keys/{key}",
    limited: "GET /limited *keys",
    reset: "DELETE /keys/{key}",
  },
];

export const TOPIC: Surface = [
  "/line-streams/topics/{topic}",
  {
    send: "POST /messages payload",
    sendAll: "POST /messages messages >results",
    cancel: "POST /cancel idempotencyKey !no_such_message",
    stats: "GET /stats",
  },
];

export const GROUP: Surface = [
  "/line-streams/topics/{topic}/groups/{group}",
  {
    deadLetters: "GET /dead-letters *deadLetters",
    redrive: "POST /dead-letters/redrive",
  },
];

export const SESSIONS: Surface = [
  "/session-store/users/{userId}/sessions",
  {
    list: "GET >sessions",
    end: "DELETE /{publicId}",
    endAll: "DELETE",
  },
];

/** A method of `kv` itself. */
export const USERS: Surface = ["/session-store/users", { sessionUsers: "GET *users" }];

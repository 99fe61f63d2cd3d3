import { type ProblemDetails, problemsOf } from "../../http/problems/problem.ts";
import { QUANTITY_MAX } from "../lifetime-policy.ts";
import { REFUSALS } from "./middleware-problems.ts";

/** The problems that only the session store answers. */
export const refuse = problemsOf({
  // Does not delete the cookie: this can be the late reply to a request from before a login, and the browser would lose
  // the new cookie.
  no_session: { ...REFUSALS.no_session, outcome: "not_applied" },
  bad_origin: {
    status: 403,
    title: "Bad origin",
    detail:
      "A request that changes a session must have an Origin header: the origin of this service, or one of SESSION_ORIGINS. Browsers send it by themselves.",
    outcome: "not_applied",
  },
  too_large: { ...REFUSALS.too_large, outcome: "not_applied" },
  too_many_fields: REFUSALS.too_many_fields,
  cart_full: REFUSALS.cart_full,
  quantity_range: {
    ...REFUSALS.quantity_range,
    errors: [
      {
        at: "body.quantity",
        message: `must not raise the quantity in the cart above ${QUANTITY_MAX}`,
      },
    ],
    outcome: "not_applied",
  },
  other_user: REFUSALS.other_user,
  too_many_sessions: REFUSALS.too_many_sessions,
  session_ended: { ...REFUSALS.session_ended, outcome: "applied" },
  signing_secret_unknown: { ...REFUSALS.signing_secret_unknown, outcome: "applied" },
});

/** What `signing_secret_unknown` says of a secret that does not come back by itself. */
export const SECRET_REMOVED: ProblemDetails = {
  detail:
    "The cookie of this session was made with a signing secret that SESSION_SECRETS does not contain any more. Send the request with a new Idempotency-Key: that begins another session.",
  retryable: false,
};

import { defineProblems, type ProblemDetails } from "../../http/problems/problem.ts";
import { QUANTITY_MAX } from "../lifetime-policy.ts";
import { REJECTIONS } from "./middleware-problems.ts";

/** Problem responses specific to the session store. */
export const reject = defineProblems({
  // Does not delete the cookie. This can be a late response to a request from before a sign-in, and the browser would
  // lose the new cookie.
  no_session: { ...REJECTIONS.no_session, outcome: "not_applied" },
  bad_origin: {
    status: 403,
    title: "Bad origin",
    detail:
      "A request that changes a session needs an Origin header with this service's origin or one listed in SESSION_ORIGINS. List only your own front ends there, never an identity or payment provider.",
    outcome: "not_applied",
  },
  too_large: { ...REJECTIONS.too_large, outcome: "not_applied" },
  too_many_fields: REJECTIONS.too_many_fields,
  cart_full: REJECTIONS.cart_full,
  quantity_range: {
    ...REJECTIONS.quantity_range,
    errors: [
      {
        at: "body.quantity",
        message: `must not raise the quantity in the cart above ${QUANTITY_MAX}`,
      },
    ],
    outcome: "not_applied",
  },
  other_user: REJECTIONS.other_user,
  too_many_sessions: REJECTIONS.too_many_sessions,
  session_ended: { ...REJECTIONS.session_ended, outcome: "applied" },
  signing_secret_unknown: { ...REJECTIONS.signing_secret_unknown, outcome: "applied" },
});

/** The details of `signing_secret_unknown` when the secret has been removed, so that a retry cannot help. */
export const SECRET_REMOVED: ProblemDetails = {
  detail:
    "This session's cookie was signed with a secret that has been removed from SESSION_SECRETS. Retry with a new Idempotency-Key to create another session.",
  retryable: false,
};

import type { EndpointSpec } from "../../http/endpoint.ts";
import { SCAN_PAGE_DESCRIPTION } from "../../http/key-value/skip-empty-pages.ts";
import {
  EndedReply,
  UserParams,
  UserQuery,
  UserSessionParams,
  UserSessionsReply,
  UsersQuery,
  UsersReply,
} from "./schema.ts";

const STORE_PROBLEMS = { 503: ["redis_unavailable"], 504: ["deadline"] } as const;

export const LIST_USERS = {
  operation: "session-store.list-users",
  summary: "List the users who have active sessions. For your backend",
  scope: "read",
  mutates: false,
  query: UsersQuery,
  replies: { 200: { description: SCAN_PAGE_DESCRIPTION, schema: UsersReply } },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const LIST_USER_SESSIONS = {
  operation: "session-store.list-of-user",
  summary: "List any user's active sessions. For your backend",
  scope: "read",
  mutates: false,
  params: UserParams,
  query: UserQuery,
  replies: {
    200: {
      description: "The user's sessions. Empty for an unknown user",
      schema: UserSessionsReply,
    },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const END_USER_SESSIONS = {
  operation: "session-store.end-all-of-user",
  summary:
    "End all of a user's sessions, for example after a ban or a password change. For your backend",
  scope: "write",
  mutates: true,
  params: UserParams,
  query: UserQuery,
  replies: {
    200: {
      description:
        "The number of sessions that this request ended. A retry is safe, but also ends any sessions created since",
      schema: EndedReply,
    },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const END_USER_SESSION = {
  operation: "session-store.end-one-of-user",
  summary: "End one session of any user. For your backend",
  scope: "write",
  mutates: true,
  params: UserSessionParams,
  query: UserQuery,
  replies: {
    204: { description: "The session was ended, or did not exist" },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

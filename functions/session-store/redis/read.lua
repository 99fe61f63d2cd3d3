#!lua flags=no-writes,allow-key-locking
-- Reads a session, given its current token or an older one that is still in its grace period.
--
-- KEYS[1]  session (hash, see record.ts)
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- ARGV[1]  token hash
-- ARGV[2]  estimate_ms: the Worker's estimate of Redis's time, or 0
--
-- Returns { 'session', now, kid, { field, value, ... }, replaces, idle_ms if the session overrides it } or
--   { 'no_session' }. `replaces` is `m:replaces`, or ''.
--   `kid` is '' for the current token. For an older token it identifies the secret from which the successor is derived.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms
-- Needs from authenticate.lua: authenticate, read_hash

local session_key = KEYS[1]
local user_key = KEYS[2]
local token_hash = ARGV[1]
local estimate_ms = tonumber(ARGV[2])

-- The key expires with the session, by Redis's clock, so a plausible estimate only decides when to renew. It never
-- denies access, and never decides a grace period, which has no key of its own.
local session, flat = read_hash(session_key)
local is_plausible = session['m:token'] == token_hash
  and estimate_ms >= tonumber(session['m:seen'])
  and estimate_ms < tonumber(session['m:until'])
local now = is_plausible and estimate_ms or now_ms()
local kid = authenticate(session, user_key, token_hash, now)
if not kid then
  return { 'no_session' }
end
return { 'session', now, kid, flat, session['m:replaces'] or '', session['m:idle'] }

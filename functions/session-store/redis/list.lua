#!lua flags=no-writes,allow-key-locking
-- Lists a user's sessions on behalf of a caller who holds one of them.
--
-- KEYS[1]  session (hash, see record.ts): the caller's
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- KEYS[3]  optional: the same user in the linked tenant, see tenants.ts. Its fields are appended
-- ARGV[1]  token hash
--
-- Returns { 'sessions', now, kid, until, absolute, { field, value, ... } of the user, replaces, idle_ms if the
--   caller's session overrides it } or { 'no_session' }. read.lua describes `kid` and `replaces`.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms
-- Needs from authenticate.lua: is_expired, is_revoked, match_token, read_fields, read_hash

local session_key = KEYS[1]
local user_key = KEYS[2]
local linked_user_key = KEYS[3]
local token_hash = ARGV[1]

local now = now_ms()
local session = read_fields(session_key, token_hash, { 'm:absolute', 'm:idle' })
local kid = not is_expired(session, now) and match_token(session, token_hash, now)
if not kid then
  return { 'no_session' }
end
local user, flat = read_hash(user_key)
if is_revoked(session, user.epoch, user['s:' .. session['m:public']]) then
  return { 'no_session' }
end
if linked_user_key then
  for _, part in ipairs(redis.call('HGETALL', linked_user_key)) do
    flat[#flat + 1] = part
  end
end
local replaces = session['m:replaces'] or ''
return { 'sessions', now, kid, session['m:until'], session['m:absolute'], flat, replaces, session['m:idle'] }

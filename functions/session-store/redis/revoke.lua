#!lua flags=allow-key-locking
-- Revokes and deletes a session on behalf of a caller who holds it or another session of the same user.
--
-- KEYS[1]     session (hash, see record.ts): the caller's
-- KEYS[2]     user (hash): `epoch` and `s:<public id>`, see list-script.ts. Its TTL does not change
-- KEYS[3]     the session to revoke; may be the caller's
-- KEYS[4..5]  optional: the counterparts of KEYS[2] and KEYS[3] in the linked tenant, see tenants.ts
-- ARGV[1]     token hash
-- ARGV[2]     public id of the session to revoke
-- ARGV[3]     expires_at_ms: deadline after which the call is rejected
-- ARGV[4]     'undo' if the caller's sign-in has failed, or ''. A session that another sign-in has got too then stays
--
-- Returns { 'ended', replaces }, even if the user has no such session; or, without any change, { 'no_session' },
--   { 'left_behind' } or { 'expired', now }. `left_behind` means that the caller's session is active but the token is
--   no longer valid for it. read.lua describes `replaces`.
-- Retry: revokes nothing else. If the caller revoked their own session, it returns `no_session`. A retried undo counts
--   twice, and so errs toward ending the session.
--
-- Needs from clock.lua: now_ms
-- Needs from authenticate.lua: is_expired, is_revoked, match_token, read_fields

local session_key = KEYS[1]
local user_key = KEYS[2]
local target_key = KEYS[3]
local linked_user_key = KEYS[4]
local linked_target_key = KEYS[5]
local token_hash = ARGV[1]
local target_id = ARGV[2]
local expires_at_ms = tonumber(ARGV[3])
local is_undo = ARGV[4] == 'undo'

local now = now_ms()
local session = read_fields(session_key, token_hash, {})
if is_expired(session, now) then
  return { 'no_session' }
end
local user_epoch, user_entry, target_entry =
  unpack(redis.call('HMGET', user_key, 'epoch', 's:' .. session['m:public'], 's:' .. target_id))
if is_revoked(session, user_epoch, user_entry) then
  return { 'no_session' }
end
if not match_token(session, token_hash, now) then
  return { 'left_behind' }
end
if now > expires_at_ms then
  return { 'expired', now }
end
local others = tonumber(string.match(is_undo and redis.call('HGET', user_key, 'o:' .. target_id) or '0', '^%d+') or '')
if others > 0 then
  redis.call('HSET', user_key, 'o:' .. target_id, string.format('%.0f 0 0 -', others - 1))
elseif target_entry then
  redis.call('DEL', target_key)
  redis.call('HDEL', user_key, 's:' .. target_id)
elseif linked_user_key and redis.call('HDEL', linked_user_key, 's:' .. target_id) == 1 then
  redis.call('DEL', linked_target_key)
end
return { 'ended', session['m:replaces'] or '' }

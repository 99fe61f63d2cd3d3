#!lua flags=allow-key-locking
-- Revokes and deletes one session of a user on behalf of the backend.
--
-- KEYS[1]  user (hash): `epoch` and `s:<public id>`, see list-script.ts. Its TTL does not change
-- KEYS[2]  session (hash, see record.ts): the one to revoke
-- ARGV[1]  public id of the session
-- ARGV[2]  expires_at_ms: deadline after which the call is rejected
--
-- Returns { 'ended' }, even if the user has no such session; or, without any change, { 'expired', now }.
-- Retry: revokes nothing else.
--
-- Needs from clock.lua: now_ms

local user_key = KEYS[1]
local session_key = KEYS[2]
local public_id = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])

local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end
if redis.call('HDEL', user_key, 's:' .. public_id) == 1 then
  redis.call('DEL', session_key)
end
return { 'ended' }

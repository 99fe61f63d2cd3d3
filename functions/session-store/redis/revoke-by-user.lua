#!lua flags=allow-key-locking
-- Revokes and deletes one session of a user on behalf of the backend.
--
-- KEYS[1]  user (hash): `epoch` and `s:<public id>`, see list-script.ts. Its TTL does not change
-- KEYS[2]  session (hash, see record.ts): the one to revoke
-- ARGV[1]  public id of the session
-- ARGV[2]  expires_at_ms
--
-- Returns { 'ended' }, even if the user has no such session; or, without any change, { 'expired', now }.
-- Retry: revokes nothing else.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end
if redis.call('HDEL', KEYS[1], 's:' .. ARGV[1]) == 1 then
  redis.call('DEL', KEYS[2])
end
return { 'ended' }

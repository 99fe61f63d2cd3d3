#!lua flags=allow-key-locking
-- Revokes and deletes a session on behalf of a caller who holds it or another session of the same user.
--
-- KEYS[1]     session (hash, see record.ts): the caller's
-- KEYS[2]     user (hash): `epoch` and `s:<public id>`, see list-script.ts. Its TTL does not change
-- KEYS[3]     the session to revoke; may be the caller's
-- KEYS[4..5]  optional: the counterparts of KEYS[2] and KEYS[3] in the linked tenant, see tenants.ts
-- ARGV[1]     token hash
-- ARGV[2]     public id of the session to revoke
-- ARGV[3]     expires_at_ms
--
-- Returns { 'ended' }, even if the user has no such session; or, without any change, { 'no_session' },
--   { 'left_behind' } or { 'expired', now }. `left_behind` means that the caller's session is active but the token is
--   no longer valid for it.
-- Retry: revokes nothing else. If the caller revoked their own session, it returns `no_session`.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local s = redis.call('HMGET', KEYS[1], 'm:token', 'm:until', 'm:epoch', 'p:' .. ARGV[1], 'm:public')
local grace = string.match(s[4] or '', '^%S+')
if not s[1] or tonumber(s[2]) <= now then
  return { 'no_session' }
end
local user = redis.call('HMGET', KEYS[2], 'epoch', 's:' .. s[5], 's:' .. ARGV[2])
if not user[2] or tonumber(s[3]) < tonumber(user[1] or 0) then
  return { 'no_session' }
end
if s[1] ~= ARGV[1] and not (grace and tonumber(grace) > now) then
  return { 'left_behind' }
end
if now > tonumber(ARGV[3]) then
  return { 'expired', now }
end
if user[3] then
  redis.call('DEL', KEYS[3])
  redis.call('HDEL', KEYS[2], 's:' .. ARGV[2])
elseif KEYS[4] and redis.call('HDEL', KEYS[4], 's:' .. ARGV[2]) == 1 then
  redis.call('DEL', KEYS[5])
end
return { 'ended' }

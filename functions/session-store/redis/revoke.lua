#!lua flags=allow-key-locking
-- Ends a session of a user, for a caller who has that session or another one of the same user.
--
-- KEYS[1] session     hash, see record.ts: the caller's
-- KEYS[2] user        hash: `epoch` and `s:<public id>`, see list-script.ts
-- KEYS[3] session     the one to end; may be the same
-- KEYS[4], KEYS[5]    optional: the same as KEYS[2] and KEYS[3] in the linked tenant, see tenants.ts
-- ARGV[1] token hash  [2] public id of the one to end  [3] expires_at_ms
-- Deletes the session. The expiry of the user stays as it is.
--
-- Returns { 'ended' }, also when the user has no such session. Returns { 'no_session' }, { 'left_behind' } or
-- { 'expired', now } when it changed nothing. `left_behind`: the caller's session is open, but the token is no longer valid
-- for it.
--
-- A repeat ends nothing more. If the caller ended their own session, the repeat returns `no_session`.
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local s = redis.call('HMGET', KEYS[1], 'm:token', 'm:until', 'm:epoch', 'p:' .. ARGV[1], 'm:public')
local grace = string.match(s[4] or '', '^%S+')
if not s[1] or tonumber(s[2]) <= now then return { 'no_session' } end
local user = redis.call('HMGET', KEYS[2], 'epoch', 's:' .. s[5], 's:' .. ARGV[2])
if not user[2] or tonumber(s[3]) < tonumber(user[1] or 0) then return { 'no_session' } end
if s[1] ~= ARGV[1] and not (grace and tonumber(grace) > now) then return { 'left_behind' } end
if now > tonumber(ARGV[3]) then return { 'expired', now } end
if user[3] then
  redis.call('DEL', KEYS[3])
  redis.call('HDEL', KEYS[2], 's:' .. ARGV[2])
elseif KEYS[4] and redis.call('HDEL', KEYS[4], 's:' .. ARGV[2]) == 1 then
  redis.call('DEL', KEYS[5])
end
return { 'ended' }

#!lua flags=allow-key-locking
-- Ends one session of a user, for the backend.
--
-- KEYS[1] user     hash: `epoch` and `s:<public id>`, see list-script.ts
-- KEYS[2] session  hash, see record.ts: the one to end
-- ARGV[1] public id of the session  [2] expires_at_ms
-- Deletes the session. The expiry of the user stays as it is.
--
-- Returns { 'ended' }, also when the user has no such session, or { 'expired', now } when it changed nothing.
--
-- A repeat ends nothing more.
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then return { 'expired', now } end
if redis.call('HDEL', KEYS[1], 's:' .. ARGV[1]) == 1 then redis.call('DEL', KEYS[2]) end
return { 'ended' }

#!lua flags=no-writes,allow-key-locking
-- Says whose sessions these are. The key of a user has only a hash of the id.
--
-- KEYS[i] session  hash, see record.ts
--
-- Returns { user id, 1 for a guest } of each. What a session does not have is nil.
--
-- Writes nothing.
local reply = {}
for i, key in ipairs(KEYS) do reply[i] = redis.call('HMGET', key, 'm:user', 'm:guest') end
return reply

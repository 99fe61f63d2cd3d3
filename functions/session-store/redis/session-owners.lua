#!lua flags=no-writes,allow-key-locking
-- Looks up the owners of sessions. A user's key contains only a hash of the user id.
--
-- KEYS[1..]  session (hash, see record.ts)
--
-- Returns per session { user id, 1 for a guest }, with nil for missing fields.
-- Retry: safe, read-only.

local reply = {}
for i, key in ipairs(KEYS) do
  reply[i] = redis.call('HMGET', key, 'm:user', 'm:guest')
end
return reply

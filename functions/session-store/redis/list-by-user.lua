#!lua flags=no-writes,allow-key-locking
-- Lists a user's sessions on behalf of the backend.
--
-- KEYS[1]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
--
-- Returns { now, { field, value, ... } of the user }.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms

local user_key = KEYS[1]

return { now_ms(), redis.call('HGETALL', user_key) }

#!lua flags=no-writes,allow-key-locking
-- Lists a user's sessions on behalf of the backend.
--
-- KEYS[1]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
--
-- Returns { now, { field, value, ... } of the user }.
-- Retry: safe, read-only.

local time = redis.call('TIME')
return { time[1] * 1000 + math.floor(time[2] / 1000), redis.call('HGETALL', KEYS[1]) }

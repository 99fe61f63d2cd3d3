#!lua flags=no-writes,allow-key-locking
-- Reads the list of a user's sessions, for the backend.
--
-- KEYS[1] user  hash: `epoch` and `s:<public id>`, see list-script.ts
--
-- Returns { now, { field, value, ... } of the user }.
--
-- Writes nothing.
local time = redis.call('TIME')
return { time[1] * 1000 + math.floor(time[2] / 1000), redis.call('HGETALL', KEYS[1]) }

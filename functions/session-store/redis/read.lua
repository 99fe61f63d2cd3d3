#!lua flags=no-writes,allow-key-locking
-- Reads a session, given its current token or an older one that is still in its grace period.
--
-- KEYS[1]  session (hash, see record.ts)
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- ARGV[1]  token hash
--
-- Returns { 'session', now, kid, { field, value, ... }, idle_ms if it has its own } or { 'no_session' }. `kid` is ''
--   for the current token. For an older token it identifies the secret from which the successor is derived.
-- Retry: safe, read-only.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local flat = redis.call('HGETALL', KEYS[1])
local s = {}
for i = 1, #flat, 2 do
  s[flat[i]] = flat[i + 1]
end
local token = s['m:token']
local grace, kid = string.match(s['p:' .. ARGV[1]] or '', '^(%S+) (%S+)$')
if not token or tonumber(s['m:until']) <= now then
  return { 'no_session' }
end
if token ~= ARGV[1] and not (grace and tonumber(grace) > now) then
  return { 'no_session' }
end
local user = redis.call('HMGET', KEYS[2], 'epoch', 's:' .. s['m:public'])
if not user[2] or tonumber(s['m:epoch']) < tonumber(user[1] or 0) then
  return { 'no_session' }
end
return { 'session', now, token == ARGV[1] and '' or kid, flat, s['m:idle'] }

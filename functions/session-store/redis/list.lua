#!lua flags=no-writes,allow-key-locking
-- Lists a user's sessions on behalf of a caller who holds one of them.
--
-- KEYS[1]  session (hash, see record.ts): the caller's
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- KEYS[3]  optional: the same user in the linked tenant, see tenants.ts. Its fields are appended
-- ARGV[1]  token hash
--
-- Returns { 'sessions', now, kid, until, absolute, { field, value, ... } of the user, idle_ms if the caller's session
--   has its own } or { 'no_session' }. read.lua describes `kid`.
-- Retry: safe, read-only.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local s =
  redis.call('HMGET', KEYS[1], 'm:token', 'm:until', 'm:epoch', 'p:' .. ARGV[1], 'm:absolute', 'm:public', 'm:idle')
local grace, kid = string.match(s[4] or '', '^(%S+) (%S+)$')
if not s[1] or tonumber(s[2]) <= now then
  return { 'no_session' }
end
if s[1] ~= ARGV[1] and not (grace and tonumber(grace) > now) then
  return { 'no_session' }
end
local flat = redis.call('HGETALL', KEYS[2])
local user = {}
for i = 1, #flat, 2 do
  user[flat[i]] = flat[i + 1]
end
if not user['s:' .. s[6]] or tonumber(s[3]) < tonumber(user.epoch or 0) then
  return { 'no_session' }
end
if KEYS[3] then
  for _, part in ipairs(redis.call('HGETALL', KEYS[3])) do
    flat[#flat + 1] = part
  end
end
return { 'sessions', now, s[1] == ARGV[1] and '' or kid, s[2], s[5], flat, s[7] }

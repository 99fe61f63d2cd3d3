#!lua flags=no-writes,allow-key-locking
-- Lists a user's sessions on behalf of a caller who holds one of them.
--
-- KEYS[1]  session (hash, see record.ts): the caller's
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- KEYS[3]  optional: the same user in the linked tenant, see tenants.ts. Its fields are appended
-- ARGV[1]  token hash
--
-- Returns { 'sessions', now, kid, until, absolute, { field, value, ... } of the user, idle_ms if the caller's session
--   overrides it } or { 'no_session' }. read.lua describes `kid`.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms

local session_key = KEYS[1]
local user_key = KEYS[2]
local linked_user_key = KEYS[3]
local token_hash = ARGV[1]

local now = now_ms()
local session = redis.call(
  'HMGET',
  session_key,
  'm:token',
  'm:until',
  'm:epoch',
  'p:' .. token_hash,
  'm:absolute',
  'm:public',
  'm:idle'
)
local current_hash, until_ms, epoch, predecessor, absolute_until_ms, public_id, idle_ms = unpack(session)
local grace_until_ms, kid = string.match(predecessor or '', '^(%S+) (%S+)$')
if not current_hash or tonumber(until_ms) <= now then
  return { 'no_session' }
end
if current_hash ~= token_hash and not (grace_until_ms and tonumber(grace_until_ms) > now) then
  return { 'no_session' }
end
local flat = redis.call('HGETALL', user_key)
local user = {}
for i = 1, #flat, 2 do
  user[flat[i]] = flat[i + 1]
end
if not user['s:' .. public_id] or tonumber(epoch) < tonumber(user.epoch or 0) then
  return { 'no_session' }
end
if linked_user_key then
  for _, part in ipairs(redis.call('HGETALL', linked_user_key)) do
    flat[#flat + 1] = part
  end
end
return { 'sessions', now, current_hash == token_hash and '' or kid, until_ms, absolute_until_ms, flat, idle_ms }

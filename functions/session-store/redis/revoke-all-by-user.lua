#!lua flags=allow-key-locking
-- Revokes all sessions of a user on behalf of the backend, and makes their in-flight writes fail.
--
-- KEYS[1]  operation (string): the number of revoked sessions; lives until answer_until_ms
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts. Its TTL does not change: it already covers the
--          absolute timeout of every session
-- ARGV[1]  expires_at_ms
-- ARGV[2]  answer_until_ms
--
-- Returns { 'ended', count, { public id, ... } }; or, without any change, { 'expired', now }.
-- Retry: returns the stored count and does not revoke sessions created since.

local known = redis.call('GET', KEYS[1])
if known then
  return { 'ended', known, {} }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[1]) then
  return { 'expired', now }
end

local user = redis.call('HGETALL', KEYS[2])
local fields = {}
local ended = {}
for i = 1, #user, 2 do
  local until_ms = string.match(user[i + 1], '^%S+ %S+ (%S+) ')
  if user[i] ~= 'epoch' then
    fields[#fields + 1] = user[i]
  end
  if user[i] ~= 'epoch' and tonumber(until_ms) > now then
    ended[#ended + 1] = string.sub(user[i], 3)
  end
end
redis.pcall('SET', KEYS[1], #ended, 'PXAT', ARGV[2]) -- a full store still revokes
if #fields > 0 then
  -- The epoch goes first: Redis deletes an empty hash, and its TTL with it. The sessions end even if a full store
  -- rejects it.
  redis.pcall('HINCRBY', KEYS[2], 'epoch', 1)
  redis.call('HDEL', KEYS[2], unpack(fields))
end
return { 'ended', tostring(#ended), ended }

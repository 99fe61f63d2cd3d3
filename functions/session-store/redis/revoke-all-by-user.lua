#!lua flags=allow-key-locking
-- Revokes all sessions of a user on behalf of the backend, and makes their in-flight writes fail.
--
-- KEYS[1]  operation (string): the number of revoked sessions; lives until result_until_ms
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts. Its TTL does not change: it already covers the
--          absolute timeout of every session
-- ARGV[1]  expires_at_ms: deadline after which the call is rejected
-- ARGV[2]  result_until_ms: when the stored result expires
--
-- Returns { 'ended', count, { public id, ... } }; or, without any change, { 'expired', now }.
-- Retry: returns the stored count and does not revoke sessions created since.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local user_key = KEYS[2]
local expires_at_ms = tonumber(ARGV[1])
local result_until_ms = ARGV[2]

local recorded = redis.call('GET', operation_key)
if recorded then
  return { 'ended', recorded, {} }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local user = redis.call('HGETALL', user_key)
local fields = {}
local revoked = {}
for i = 1, #user, 2 do
  local until_ms = string.match(user[i + 1], '^%S+ %S+ (%S+) ')
  if user[i] ~= 'epoch' then
    fields[#fields + 1] = user[i]
  end
  if user[i] ~= 'epoch' and tonumber(until_ms) > now then
    revoked[#revoked + 1] = string.sub(user[i], 3)
  end
end
-- pcall: revoking must succeed even if Redis is full
redis.pcall('SET', operation_key, #revoked, 'PXAT', result_until_ms)
if #fields > 0 then
  -- Increment the epoch first: Redis deletes an empty hash, and its TTL with it. The sessions are revoked even if a
  -- full store rejects the increment.
  redis.pcall('HINCRBY', user_key, 'epoch', 1)
  redis.call('HDEL', user_key, unpack(fields))
end
return { 'ended', tostring(#revoked), revoked }

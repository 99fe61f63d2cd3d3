#!lua flags=allow-key-locking
-- Ends all sessions of a user, for the backend, and makes writes that are under way for them fail.
--
-- KEYS[1] operation  string: how many it ended
-- KEYS[2] user       hash: `epoch` and `s:<public id>`, see list-script.ts
-- ARGV[1] expires_at_ms  [2] answer_until_ms
-- Expiry: the operation at answer_until_ms. That of the user stays: it is not before the absolute limit of any of its sessions.
--
-- Returns { 'ended', how many, { public id, ... } }, or { 'expired', now } when it changed nothing.
--
-- A repeat finds the operation and gets the number. It does not end sessions that began since.
local known = redis.call('GET', KEYS[1])
if known then return { 'ended', known, {} } end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[1]) then return { 'expired', now } end

local user, fields, ended = redis.call('HGETALL', KEYS[2]), {}, {}
for i = 1, #user, 2 do
  local until_ms = string.match(user[i + 1], '^%S+ %S+ (%S+) ')
  if user[i] ~= 'epoch' then fields[#fields + 1] = user[i] end
  if user[i] ~= 'epoch' and tonumber(until_ms) > now then ended[#ended + 1] = string.sub(user[i], 3) end
end
redis.call('SET', KEYS[1], #ended, 'PXAT', ARGV[2])
if #fields > 0 then
  -- The epoch first: a hash without fields is gone, and its expiry with it. The sessions end even if a full store refuses it.
  redis.pcall('HINCRBY', KEYS[2], 'epoch', 1)
  redis.call('HDEL', KEYS[2], unpack(fields))
end
return { 'ended', tostring(#ended), ended }

#!lua flags=allow-key-locking
-- Revokes every session of a user except the caller's, and makes their in-flight writes fail.
--
-- KEYS[1]  operation (string): `<ended> <is fresh>`, plus life_ms if it is fresh; lives until answer_until_ms
-- KEYS[2]  session (hash, see record.ts): the caller's
-- KEYS[3]  user (hash): `epoch` and `s:<public id>`, see list-script.ts. Its TTL does not change: it already covers the
--          absolute timeout of every session
-- KEYS[4]  optional: the same user in the linked tenant, see tenants.ts. All sessions there are revoked
-- ARGV[1]  token hash
-- ARGV[2]  public id of the caller's session
-- ARGV[3]  hash of a fresh token
-- ARGV[4]  expires_at_ms
-- ARGV[5]  answer_until_ms
--
-- Returns { 'ended', count, is fresh, life_ms if fresh }; or, without any change, { 'no_session' } or
--   { 'expired', now }. `is fresh` means that the caller's token had a successor, so the fresh token replaces both.
--   Older tokens of the caller's session are revoked either way. update.lua describes life_ms.
-- Retry: returns the stored result and does not revoke sessions created since.

local known = redis.call('GET', KEYS[1])
if known then
  local reply = { 'ended' }
  for part in string.gmatch(known, '%S+') do
    reply[#reply + 1] = part
  end
  return reply
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)

local function read(key)
  local flat = redis.call('HGETALL', key)
  local fields = {}
  for i = 1, #flat, 2 do
    fields[flat[i]] = flat[i + 1]
  end
  return fields
end

local s = read(KEYS[2])
local grace = string.match(s['p:' .. ARGV[1]] or '', '^%S+')
if not s['m:token'] or tonumber(s['m:until']) <= now then
  return { 'no_session' }
end
local is_fresh = s['m:token'] ~= ARGV[1]
if is_fresh and not (grace and tonumber(grace) > now) then
  return { 'no_session' }
end
local user = read(KEYS[3])
local mine = 's:' .. ARGV[2]
if not user[mine] or tonumber(s['m:epoch']) < tonumber(user.epoch or 0) then
  return { 'no_session' }
end
if now > tonumber(ARGV[4]) then
  return { 'expired', now }
end

local others = {}
local older = {}
local ended = 0
for field, value in pairs(user) do
  if field ~= 'epoch' and field ~= mine then
    if tonumber(string.match(value, '^%S+ %S+ (%S+) ')) > now then
      ended = ended + 1
    end
    others[#others + 1] = field
  end
end
local linked = {}
for field, value in pairs(KEYS[4] and read(KEYS[4]) or {}) do
  if field ~= 'epoch' then
    linked[#linked + 1] = field
    if tonumber(string.match(value, '^%S+ %S+ (%S+) ')) > now then
      ended = ended + 1
    end
  end
end
for field in pairs(s) do
  if string.sub(field, 1, 2) == 'p:' then
    older[#older + 1] = field
  end
end
local life_ms = is_fresh and string.format('%.0f', s['m:absolute'] - s['m:created']) or nil
-- A full store still revokes the others, unless it has to store a fresh token.
local remember = is_fresh and redis.call or redis.pcall
remember('SET', KEYS[1], ended .. ' ' .. (is_fresh and '1 ' .. life_ms or '0'), 'PXAT', ARGV[5])

-- In this order the caller's session stays active, whichever write a full store rejects. A retry must then not find the
-- operation.
local epoch = string.format('%.0f', (user.epoch or 0) + 1)
local writes = { { KEYS[2], 'm:epoch', epoch }, { KEYS[3], 'epoch', epoch } }
if is_fresh then
  writes[3] = { KEYS[2], 'm:token', ARGV[3] }
end
for _, write in ipairs(writes) do
  local stored = redis.pcall('HSET', unpack(write))
  if type(stored) == 'table' then
    if not is_fresh then
      break
    end
    redis.call('DEL', KEYS[1])
    return stored
  end
end
if #older > 0 then
  redis.call('HDEL', KEYS[2], unpack(older))
end
if #others > 0 then
  redis.call('HDEL', KEYS[3], unpack(others))
end
if #linked > 0 then
  -- As in revoke-all-by-user.lua.
  redis.pcall('HINCRBY', KEYS[4], 'epoch', 1)
  redis.call('HDEL', KEYS[4], unpack(linked))
end
return { 'ended', tostring(ended), is_fresh and '1' or '0', life_ms }

#!lua flags=allow-key-locking
-- Creates a session. It can replace another session, which is then revoked, and adopt that one's cart and fields.
--
-- KEYS[1]     operation (string): `<fingerprint> <nonce> <answer>`
-- KEYS[2]     session (hash, see record.ts)
-- KEYS[3]     user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- KEYS[4]     optional: the session to replace
-- KEYS[5]     optional: that session's user
-- ARGV[1]     expires_at_ms
-- ARGV[2]     answer_until_ms
-- ARGV[3]     refusal_until_ms
-- ARGV[4]     fingerprint
-- ARGV[5]     nonce
-- ARGV[6]     kid
-- ARGV[7]     public id
-- ARGV[8]     token hash
-- ARGV[9]     user id
-- ARGV[10]    device as JSON
-- ARGV[11]    idle_ms
-- ARGV[12]    absolute_ms
-- ARGV[13]    sessions_max
-- ARGV[14]    bytes_max
-- ARGV[15]    fields_max
-- ARGV[16]    token hash of the session to replace, or ''
-- ARGV[17]    'adopt' to take over its cart and fields, or ''
-- ARGV[18..]  name and value of the session's fields and optional attributes, see record.ts
--
-- Returns { 'answer', nonce, text, replayed, { public id, ... } }, listing the sessions evicted because there were too
--   many. The text is `created <kid> <public id> <created> <until> <absolute>`, plus ` adopted` after an adoption. Only
--   an adoption can fail, with the text `other_user`, `too_large` or `too_many_fields`. Without any change, it returns
--   { 'mismatch' }, { 'session_ended' } or { 'expired', now }.
-- Retry: returns the stored result. A different request with the same idempotency key gets that result only while the
--   session is active, and not if it was a rejection. Neither revives a session that has ended.
--
-- TTLs: the operation expires at answer_until_ms (refusal_until_ms if rejected), the session at its idle timeout, and
-- the user no earlier than the session's absolute timeout.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local known = redis.call('GET', KEYS[1])
if known then
  local mark, nonce, answer = string.match(known, '^(%S+) (%S+) (.*)$')
  if mark ~= ARGV[4] then
    return { 'mismatch' }
  end
  if nonce == ARGV[5] then
    return { 'answer', nonce, answer, 0, {} }
  end
  local public_id = string.match(answer, '^created %S+ (%S+)')
  local entry = public_id and redis.call('HGET', KEYS[3], 's:' .. public_id)
  local is_open = entry and tonumber(string.match(entry, '^%S+ %S+ (%S+) ')) > now
  if public_id and not is_open then
    return { 'session_ended' }
  end
  -- A rejected adoption may succeed next time.
  if public_id or answer == 'too_many_sessions' then
    return { 'answer', nonce, answer, 1, {} }
  end
end
if now > tonumber(ARGV[1]) then
  return { 'expired', now }
end

local function remember(answer, until_ms)
  redis.call('SET', KEYS[1], ARGV[4] .. ' ' .. ARGV[5] .. ' ' .. answer, 'PXAT', until_ms)
  return { 'answer', ARGV[5], answer, 0, {} }
end

-- What the session has, by name. `replaced` is the entry that the replaced session has with its user.
local facts = {}
local replaced = nil
local adopted = false
if KEYS[4] then
  local flat = redis.call('HGETALL', KEYS[4])
  local s = {}
  for i = 1, #flat, 2 do
    s[flat[i]] = flat[i + 1]
  end
  local grace = string.match(s['p:' .. ARGV[16]] or '', '^%S+')
  local is_open = s['m:token']
    and tonumber(s['m:until']) > now
    and (s['m:token'] == ARGV[16] or tonumber(grace or 0) > now)
  local user = is_open and redis.call('HMGET', KEYS[5], 'epoch', 's:' .. s['m:public'])
  if user and user[2] and tonumber(s['m:epoch']) >= tonumber(user[1] or 0) then
    replaced, adopted = 's:' .. s['m:public'], ARGV[17] == 'adopt'
  end
  if adopted then
    if not s['m:guest'] and s['m:user'] ~= ARGV[9] then
      return remember('other_user', ARGV[3])
    end
    for name, value in pairs(s) do
      if string.find(name, '^[cd]:') then
        facts[name] = value
      end
      -- The versions of the new session begin at 1.
      if string.find(name, '^o:') then
        facts[name] = string.format('%.0f', value - s['m:version'])
      end
    end
  end
end
for i = 18, #ARGV, 2 do
  facts[ARGV[i]] = ARGV[i + 1]
end

-- Store the session. If the user then has too many, evict the least recently used.
local function digits(number)
  return string.format('%.0f', number)
end

local parts = {}
local bytes = 0
local count = { ['d:'] = 0, ['c:'] = 0, ['m:'] = 0, ['o:'] = 0 }
for name, value in pairs(facts) do
  local kind = string.sub(name, 1, 2)
  count[kind] = count[kind] + 1
  if kind == 'd:' or kind == 'c:' then
    bytes = bytes + #name - 2 + #value
  end
  parts[#parts + 1] = name
  parts[#parts + 1] = value
end
if bytes > tonumber(ARGV[14]) then
  return remember('too_large', ARGV[3])
end
if count['d:'] > tonumber(ARGV[15]) then
  return remember('too_many_fields', ARGV[3])
end

local user = redis.call('HGETALL', KEYS[3])
local epoch = '0'
local open = {}
local gone = {}
for i = 1, #user, 2 do
  local seen, until_ms = string.match(user[i + 1], '^%S+ (%S+) (%S+) ')
  if user[i] == 'epoch' then
    epoch = user[i + 1]
  elseif user[i] == replaced or tonumber(until_ms) <= now then
    gone[#gone + 1] = user[i]
  else
    open[#open + 1] = { field = user[i], seen = tonumber(seen) }
  end
end

local absolute = now + tonumber(ARGV[12])
local until_ms = math.min(now + tonumber(ARGV[11]), absolute)
local times = { digits(now), digits(until_ms), digits(absolute) }
local answer = 'created '
  .. ARGV[6]
  .. ' '
  .. ARGV[7]
  .. ' '
  .. table.concat(times, ' ')
  .. (adopted and ' adopted' or '')
local session = {
  KEYS[2],
  'm:public',
  ARGV[7],
  'm:token',
  ARGV[8],
  'm:user',
  ARGV[9],
  'm:epoch',
  epoch,
  'm:created',
  times[1],
  'm:seen',
  times[1],
  'm:until',
  times[2],
  'm:absolute',
  times[3],
  'm:version',
  1,
  'm:bytes',
  bytes,
  'm:fields',
  count['d:'],
  'm:skus',
  count['c:'],
  unpack(parts),
}
local entry = { KEYS[3], 's:' .. ARGV[7], table.concat({ times[1], times[1], times[2], ARGV[10] }, ' ') }
local reply = remember(answer, ARGV[2])
for _, write in ipairs({ session, entry }) do
  -- A full store can reject a write mid-script. Nothing of the session then remains, and the replaced one stays active.
  local stored = redis.pcall('HSET', unpack(write))
  if type(stored) == 'table' then
    redis.call('DEL', KEYS[1], KEYS[2])
    return stored
  end
end
redis.call('PEXPIREAT', KEYS[2], times[2])
-- A new key has no expiry yet, which counts as the latest one.
if #user == 0 then
  redis.call('PEXPIREAT', KEYS[3], times[3])
else
  redis.call('PEXPIREAT', KEYS[3], times[3], 'GT')
end

table.sort(open, function(a, b)
  return a.seen < b.seen
end)
for i = 1, #open + 1 - tonumber(ARGV[13]) do
  gone[#gone + 1] = open[i].field
  reply[5][i] = string.sub(open[i].field, 3)
end
-- Not earlier: Redis deletes an empty hash, and its TTL with it.
if #gone > 0 then
  redis.call('HDEL', KEYS[3], unpack(gone))
end
if replaced then
  redis.call('DEL', KEYS[4])
  if KEYS[5] ~= KEYS[3] then
    redis.call('HDEL', KEYS[5], replaced)
  end
end
return reply

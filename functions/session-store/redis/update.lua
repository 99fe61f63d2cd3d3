#!lua flags=allow-key-locking
-- Updates a session's fields and cart, all or nothing. It also restarts the idle timeout, even without changes.
--
-- KEYS[1]     operation (string): `<fingerprint> <nonce> <answer>`
-- KEYS[2]     session (hash, see record.ts)
-- KEYS[3]     user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- ARGV[1]     token hash
-- ARGV[2]     expires_at_ms
-- ARGV[3]     answer_until_ms
-- ARGV[4]     refusal_until_ms
-- ARGV[5]     fingerprint
-- ARGV[6]     nonce
-- ARGV[7]     expected version of the session, or ''
-- ARGV[8]     idle_ms, for a session without its own
-- ARGV[9]     bytes_max
-- ARGV[10]    fields_max
-- ARGV[11]    skus_max
-- ARGV[12]    quantity_max
-- ARGV[13]    'cart' if the result must include the cart, or ''
-- ARGV[14..]  per change: set | unset | add, name, value
--
-- Returns { 'answer', text, replayed, kid, life_ms }. The text is `done <version> <sku>=<quantity>=<added in> ...`,
--   `version <version> <asked>`, `too_large`, `too_many_fields`, `cart_full` or `quantity_range`. read.lua describes
--   `kid`. life_ms, the time from creation to the absolute timeout, only accompanies a kid. Without any change, it
--   returns { 'no_session' }, { 'mismatch' } or { 'expired', now }.
-- Retry: returns the stored result. A different request with the same idempotency key gets that result only while the
--   session is active, and not if the first request was rejected for a different expected version.
--
-- TTLs: the operation expires at answer_until_ms (refusal_until_ms if rejected) and is not stored if there are no
-- changes. The session's expiry slides with its idle timeout, but never past its absolute timeout.

local first = 14
local known = #ARGV >= first and redis.call('GET', KEYS[1])
local mark, nonce, answer = string.match(known or '', '^(%S+) (%S+) (.*)$')
if known and nonce == ARGV[6] then
  return { 'answer', answer, 0, '' }
end

-- What the session has, by name: all of it with 'cart', else these and what is to be changed.
local s = {}
local names = {
  'm:token',
  'm:until',
  'm:epoch',
  'p:' .. ARGV[1],
  'm:version',
  'm:bytes',
  'm:fields',
  'm:skus',
  'm:absolute',
  'm:public',
  'm:created',
  'm:idle',
}
for i = first, #ARGV, 3 do
  names[#names + 1] = ARGV[i + 1]
end
if ARGV[13] == 'cart' then
  local flat = redis.call('HGETALL', KEYS[2])
  for i = 1, #flat, 2 do
    s[flat[i]] = flat[i + 1]
  end
else
  for i, value in ipairs(redis.call('HMGET', KEYS[2], unpack(names))) do
    s[names[i]] = value
  end
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local token = s['m:token']
local grace, kid = string.match(s['p:' .. ARGV[1]] or '', '^(%S+) (%S+)$')
if not token or tonumber(s['m:until']) <= now then
  return { 'no_session' }
end
if token ~= ARGV[1] and not (grace and tonumber(grace) > now) then
  return { 'no_session' }
end
local user = redis.call('HMGET', KEYS[3], 'epoch', 's:' .. s['m:public'])
if not user[2] or tonumber(s['m:epoch']) < tonumber(user[1] or 0) then
  return { 'no_session' }
end

local life_ms = token ~= ARGV[1] and s['m:absolute'] - s['m:created'] or nil
kid = token == ARGV[1] and '' or kid
if known and mark ~= ARGV[5] then
  return { 'mismatch' }
end
local asked = string.match(answer or '', '^version %S+ (%S+)$')
if known and (not asked or asked == ARGV[7]) then
  return { 'answer', answer, 1, kid, life_ms }
end
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end

local function finish(text, until_ms)
  if #ARGV >= first then
    redis.call('SET', KEYS[1], ARGV[5] .. ' ' .. ARGV[6] .. ' ' .. text, 'PXAT', until_ms)
  end
  return { 'answer', text, 0, kid, life_ms }
end

if ARGV[7] ~= '' and ARGV[7] ~= s['m:version'] then
  return finish('version ' .. s['m:version'] .. ' ' .. ARGV[7], ARGV[4])
end

-- Check the limits, then apply the changes.
local function digits(number)
  return string.format('%.0f', number)
end

local set = {}
local unset = {}
local grown = { bytes = 0, ['d:'] = 0, ['c:'] = 0 }
for i = first, #ARGV, 3 do
  local name, new = ARGV[i + 1], ARGV[i + 2]
  local old = s[name]
  if ARGV[i] == 'unset' then
    new = false
  end
  if ARGV[i] == 'add' then
    -- An item whose quantity drops below one leaves the cart.
    local quantity = (old or 0) + new
    if quantity > tonumber(ARGV[12]) then
      return finish('quantity_range', ARGV[4])
    end
    new = quantity > 0 and digits(quantity)
  end
  if new and new ~= old then
    set[#set + 1] = name
    set[#set + 1] = new
  end
  if old and not new then
    unset[#unset + 1] = name
  end
  local function size(value)
    return value and #name - 2 + #value or 0
  end
  grown.bytes = grown.bytes + size(new) - size(old)
  local kind = string.sub(name, 1, 2)
  local place = 'o:' .. string.sub(name, 3)
  if kind == 'c:' and new and not old then
    s[place] = digits(s['m:version'] + 1)
    set[#set + 1] = place
    set[#set + 1] = s[place]
  elseif kind == 'c:' and old and not new then
    unset[#unset + 1] = place
  end
  grown[kind] = grown[kind] + (new and 1 or 0) - (old and 1 or 0)
  s[name] = new
end
local bytes = s['m:bytes'] + grown.bytes
local fields = s['m:fields'] + grown['d:']
local skus = s['m:skus'] + grown['c:']
if grown.bytes > 0 and bytes > tonumber(ARGV[9]) then
  return finish('too_large', ARGV[4])
end
if grown['d:'] > 0 and fields > tonumber(ARGV[10]) then
  return finish('too_many_fields', ARGV[4])
end
if grown['c:'] > 0 and skus > tonumber(ARGV[11]) then
  return finish('cart_full', ARGV[4])
end

local changed = #set + #unset > 0
if changed then
  s['m:version'] = digits(s['m:version'] + 1)
end
local text = 'done ' .. s['m:version']
for name, quantity in pairs(ARGV[13] == 'cart' and s or {}) do
  local sku = quantity and string.match(name, '^c:(.*)')
  if sku then
    text = text .. ' ' .. table.concat({ sku, quantity, s['o:' .. sku] }, '=')
  end
end
local reply = finish(text, ARGV[3])

local absolute = tonumber(s['m:absolute'])
local idle_ms = tonumber(s['m:idle'] or ARGV[8])
local is_used = tonumber(s['m:until']) < absolute
local seen, until_ms = digits(now), digits(math.min(now + idle_ms, absolute))

local function also(...)
  for _, part in ipairs({ ... }) do
    set[#set + 1] = part
  end
end

if changed then
  also('m:version', s['m:version'], 'm:bytes', bytes, 'm:fields', fields, 'm:skus', skus)
end
if is_used then
  also('m:seen', seen, 'm:until', until_ms)
end
-- A full store can reject a write mid-script. A retry must then not find the operation.
local stored = #set > 0 and redis.pcall('HSET', KEYS[2], unpack(set))
if type(stored) == 'table' then
  redis.call('DEL', KEYS[1])
  return stored
end
if #unset > 0 then
  redis.call('HDEL', KEYS[2], unpack(unset))
end
if is_used then
  local created, device = string.match(user[2], '^(%S+) %S+ %S+ (.*)$')
  redis.call('PEXPIREAT', KEYS[2], until_ms)
  redis.call('HSET', KEYS[3], 's:' .. s['m:public'], table.concat({ created, seen, until_ms, device }, ' '))
end
return reply

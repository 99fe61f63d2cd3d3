#!lua flags=allow-key-locking
-- Updates a session's fields and cart, all or nothing. It also restarts the idle timeout, even without changes.
--
-- KEYS[1]     operation (string): `<fingerprint> <nonce> <result>`
-- KEYS[2]     session (hash, see record.ts)
-- KEYS[3]     user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- ARGV[1]     token hash
-- ARGV[2]     expires_at_ms: deadline after which the call is rejected
-- ARGV[3]     result_until_ms: when the stored result expires
-- ARGV[4]     rejection_until_ms: when a stored rejection expires
-- ARGV[5]     fingerprint: distinguishes different requests with the same idempotency key
-- ARGV[6]     nonce: unique to this request, so that a retry recognizes its own result
-- ARGV[7]     expected version of the session, or ''
-- ARGV[8]     default idle_ms, used unless the session overrides it
-- ARGV[9]     bytes_max
-- ARGV[10]    fields_max
-- ARGV[11]    skus_max
-- ARGV[12]    quantity_max
-- ARGV[13]    'cart' if the result must include the cart, or ''
-- ARGV[14..]  per change: set | unset | add, name, value
--
-- Returns { 'result', text, replayed, kid, replaces, life_ms }. The text is `done <version> <sku>=<quantity>=<added
--   in> ...`, `version <version> <expected>`, `too_large`, `too_many_fields`, `cart_full` or `quantity_range`. read.lua
--   describes `kid` and `replaces`. life_ms, the time from creation to the absolute timeout, is only returned with a
--   non-empty kid. Without any change, it returns { 'no_session' }, { 'mismatch' } or { 'expired', now }.
-- Retry: returns the stored result. A different request with the same idempotency key gets that result only while the
--   session is active, and not if the first request was rejected for a different expected version.
--
-- TTLs: the operation expires at result_until_ms (rejection_until_ms if rejected) and is not stored if there are no
-- changes. The session's expiry slides with its idle timeout, but never past its absolute timeout.
--
-- Needs from clock.lua: now_ms
-- Needs from authenticate.lua: authenticate, read_fields, read_hash

local operation_key = KEYS[1]
local session_key = KEYS[2]
local user_key = KEYS[3]
local token_hash = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local rejection_until_ms = ARGV[4]
local fingerprint = ARGV[5]
local nonce = ARGV[6]
local expected_version = ARGV[7]
local default_idle_ms = ARGV[8]
local bytes_max = tonumber(ARGV[9])
local fields_max = tonumber(ARGV[10])
local skus_max = tonumber(ARGV[11])
local quantity_max = tonumber(ARGV[12])
local include = ARGV[13]

local FIRST_CHANGE = 14
local recorded = #ARGV >= FIRST_CHANGE and redis.call('GET', operation_key)
local recorded_fingerprint, recorded_nonce, result = string.match(recorded or '', '^(%S+) (%S+) (.*)$')
if recorded and recorded_nonce == nonce then
  return { 'result', result, 0, '', '' }
end

-- With 'cart' the whole session is read, otherwise only its metadata and the fields to change.
local names = { 'm:version', 'm:bytes', 'm:fields', 'm:skus', 'm:absolute', 'm:created', 'm:idle' }
for i = FIRST_CHANGE, #ARGV, 3 do
  names[#names + 1] = ARGV[i + 1]
end
local session = include == 'cart' and read_hash(session_key) or read_fields(session_key, token_hash, names)
local now = now_ms()
local kid, user_entry = authenticate(session, user_key, token_hash, now)
if not kid then
  return { 'no_session' }
end

local replaces = session['m:replaces'] or ''
local life_ms = kid ~= '' and session['m:absolute'] - session['m:created'] or nil
if recorded and recorded_fingerprint ~= fingerprint then
  return { 'mismatch' }
end
local recorded_expectation = string.match(result or '', '^version %S+ (%S+)$')
if recorded and (not recorded_expectation or recorded_expectation == expected_version) then
  return { 'result', result, 1, kid, replaces, life_ms }
end
if now > expires_at_ms then
  return { 'expired', now }
end

local function finish(text, until_ms)
  if #ARGV >= FIRST_CHANGE then
    redis.call('SET', operation_key, fingerprint .. ' ' .. nonce .. ' ' .. text, 'PXAT', until_ms)
  end
  return { 'result', text, 0, kid, replaces, life_ms }
end

if expected_version ~= '' and expected_version ~= session['m:version'] then
  return finish('version ' .. session['m:version'] .. ' ' .. expected_version, rejection_until_ms)
end

-- Check the limits, then apply the changes.
local function format_integer(number)
  return string.format('%.0f', number)
end

local set = {}
local unset = {}
local growth = { bytes = 0, ['d:'] = 0, ['c:'] = 0 }
local is_cart_write = false
for i = FIRST_CHANGE, #ARGV, 3 do
  local name, new = ARGV[i + 1], ARGV[i + 2]
  local old = session[name]
  if ARGV[i] == 'unset' then
    new = false
  end
  if ARGV[i] == 'add' then
    -- An item whose quantity drops below one leaves the cart.
    local quantity = (old or 0) + new
    if quantity > quantity_max then
      return finish('quantity_range', rejection_until_ms)
    end
    new = quantity > 0 and format_integer(quantity)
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
  growth.bytes = growth.bytes + size(new) - size(old)
  local kind = string.sub(name, 1, 2)
  is_cart_write = is_cart_write or kind == 'c:'
  local order_field = 'o:' .. string.sub(name, 3)
  if kind == 'c:' and new and not old then
    session[order_field] = format_integer(session['m:version'] + 1)
    set[#set + 1] = order_field
    set[#set + 1] = session[order_field]
  elseif kind == 'c:' and old and not new then
    unset[#unset + 1] = order_field
  end
  growth[kind] = growth[kind] + (new and 1 or 0) - (old and 1 or 0)
  session[name] = new
end
local bytes = session['m:bytes'] + growth.bytes
local fields = session['m:fields'] + growth['d:']
local skus = session['m:skus'] + growth['c:']
-- Visitors fill their own carts, so a cart never takes the room of the server's fields, such as a count of attempts.
local counted_bytes = bytes
if growth.bytes > 0 and bytes > bytes_max and not is_cart_write and skus > 0 then
  for name, value in pairs(read_hash(session_key)) do
    if string.sub(name, 1, 2) == 'c:' then
      counted_bytes = counted_bytes - (#name - 2 + #value)
    end
  end
end
if growth.bytes > 0 and counted_bytes > bytes_max then
  return finish('too_large', rejection_until_ms)
end
if growth['d:'] > 0 and fields > fields_max then
  return finish('too_many_fields', rejection_until_ms)
end
if growth['c:'] > 0 and skus > skus_max then
  return finish('cart_full', rejection_until_ms)
end

local is_changed = #set + #unset > 0
if is_changed then
  session['m:version'] = format_integer(session['m:version'] + 1)
end
local text = 'done ' .. session['m:version']
for name, quantity in pairs(include == 'cart' and session or {}) do
  local sku = quantity and string.match(name, '^c:(.*)')
  if sku then
    text = text .. ' ' .. table.concat({ sku, quantity, session['o:' .. sku] }, '=')
  end
end
local reply = finish(text, result_until_ms)

local absolute_until_ms = tonumber(session['m:absolute'])
local idle_ms = tonumber(session['m:idle'] or default_idle_ms)
local is_renewable = tonumber(session['m:until']) < absolute_until_ms
local seen_ms, until_ms = format_integer(now), format_integer(math.min(now + idle_ms, absolute_until_ms))

local function add_to_set(...)
  for _, part in ipairs({ ... }) do
    set[#set + 1] = part
  end
end

if is_changed then
  add_to_set('m:version', session['m:version'], 'm:bytes', bytes, 'm:fields', fields, 'm:skus', skus)
end
if is_renewable then
  add_to_set('m:seen', seen_ms, 'm:until', until_ms)
end
-- If Redis runs out of memory, it can reject a write mid-script. Delete the operation then, so that a retry does not
-- report success.
local stored = #set > 0 and redis.pcall('HSET', session_key, unpack(set))
if type(stored) == 'table' then
  redis.call('DEL', operation_key)
  return stored
end
if #unset > 0 then
  redis.call('HDEL', session_key, unpack(unset))
end
if is_renewable then
  local created, device = string.match(user_entry, '^(%S+) %S+ %S+ (.*)$')
  redis.call('PEXPIREAT', session_key, until_ms)
  redis.call('HSET', user_key, 's:' .. session['m:public'], table.concat({ created, seen_ms, until_ms, device }, ' '))
end
return reply

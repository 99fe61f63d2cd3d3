#!lua flags=allow-key-locking
-- Creates a session. It can replace another session, and adopt that one's cart and fields. The replaced session stays
-- active until end-replaced.lua ends it, but no longer counts toward the user's limit.
--
-- KEYS[1]     operation (string): `<fingerprint> <nonce> <result>`
-- KEYS[2]     session (hash, see record.ts)
-- KEYS[3]     user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- KEYS[4]     optional: the session to replace
-- KEYS[5]     optional: that session's user
-- ARGV[1]     expires_at_ms: deadline after which the call is rejected
-- ARGV[2]     result_until_ms: when the stored result expires
-- ARGV[3]     rejection_until_ms: when a stored rejection expires
-- ARGV[4]     fingerprint: distinguishes different requests with the same idempotency key
-- ARGV[5]     nonce: unique to this request, so that a retry recognizes its own result
-- ARGV[6]     kid: id of the signing secret
-- ARGV[7]     public id of the new session
-- ARGV[8]     token hash
-- ARGV[9]     user id
-- ARGV[10]    device as JSON
-- ARGV[11]    idle_ms: the idle timeout
-- ARGV[12]    absolute_ms: the absolute timeout
-- ARGV[13]    sessions_max
-- ARGV[14]    bytes_max
-- ARGV[15]    fields_max
-- ARGV[16]    token hash of the session to replace, or ''
-- ARGV[17]    'adopt' to take over its cart and fields, or ''
-- ARGV[18]    the session to replace, as `m:replaces` names it, or ''
-- ARGV[19]    pending_ms: for how long a replaced session is left out of its user's list
-- ARGV[20..]  name and value of the session's fields and optional attributes, see record.ts
--
-- Returns { 'result', nonce, text, replayed, { public id, ... }, replaces }. The list has the sessions that were
--   evicted for being too many, and `replaces` is ARGV[18] if that session is active. The text is `created <kid>
--   <public id> <created> <until> <absolute>`, plus ` adopted <version of the old session>` after an adoption. Only an
--   adoption can fail, with the text `other_user`, `too_large` or `too_many_fields`. Without any change, it returns
--   { 'mismatch' }, { 'session_ended' } or { 'expired', now }.
-- Retry: with the same nonce, returns the stored result. If the client resends the request (same idempotency key and
--   fingerprint, new nonce), it gets the stored result while the session is active, and { 'session_ended' } after that.
--   An adoption is attempted again if it was rejected, or if the old session is still active and the result is out of
--   date. A session that has ended is never revived.
--
-- TTLs: the operation key expires at result_until_ms, or at rejection_until_ms after a rejection. The session key
-- expires at the session's idle timeout. The user key lasts at least until the session's absolute timeout.
--
-- Needs from clock.lua: now_ms
-- Needs from authenticate.lua: authenticate, read_hash

local operation_key = KEYS[1]
local session_key = KEYS[2]
local user_key = KEYS[3]
local old_session_key = KEYS[4]
local old_user_key = KEYS[5]
local expires_at_ms = tonumber(ARGV[1])
local result_until_ms = ARGV[2]
local rejection_until_ms = ARGV[3]
local fingerprint = ARGV[4]
local nonce = ARGV[5]
local kid = ARGV[6]
local public_id = ARGV[7]
local token_hash = ARGV[8]
local user_id = ARGV[9]
local device = ARGV[10]
local idle_ms = tonumber(ARGV[11])
local absolute_ms = tonumber(ARGV[12])
local sessions_max = tonumber(ARGV[13])
local bytes_max = tonumber(ARGV[14])
local fields_max = tonumber(ARGV[15])
local old_token_hash = ARGV[16]
local adoption = ARGV[17]
local old_ref = ARGV[18]
local pending_ms = tonumber(ARGV[19])

local now = now_ms()
local old_session = old_session_key and read_hash(old_session_key)
local is_replacing = old_session and authenticate(old_session, old_user_key, old_token_hash, now)
local is_adopted = is_replacing and adoption == 'adopt'
local replaces = is_replacing and old_ref or ''

local recorded = redis.call('GET', operation_key)
if recorded then
  local recorded_fingerprint, recorded_nonce, result = string.match(recorded, '^(%S+) (%S+) (.*)$')
  if recorded_fingerprint ~= fingerprint then
    return { 'mismatch' }
  end
  if recorded_nonce == nonce then
    return { 'result', recorded_nonce, result, 0, {}, replaces }
  end
  local recorded_id = string.match(result, '^created %S+ (%S+)')
  local entry = recorded_id and redis.call('HGET', user_key, 's:' .. recorded_id)
  local is_active = entry and tonumber(string.match(entry, '^%S+ %S+ (%S+) ')) > now
  -- The earlier sign-in failed if its session has ended, or if the visitor has gone on using the old one.
  local is_outdated = is_adopted and not (is_active and string.match(result, ' (%S+)$') == old_session['m:version'])
  if recorded_id and not is_active and not is_outdated then
    return { 'session_ended' }
  end
  -- A rejected adoption may succeed next time.
  if (recorded_id and not is_outdated) or result == 'too_many_sessions' then
    if adoption == 'adopt' and recorded_id then
      -- Either sign-in can still fail, and must then leave the session to the other.
      local others = string.match(redis.call('HGET', user_key, 'o:' .. recorded_id) or '0', '^%d+')
      redis.pcall('HSET', user_key, 'o:' .. recorded_id, string.format('%.0f 0 0 -', others + 1))
    end
    -- Only an adoption is certain to come with the cookie that the first request had.
    return { 'result', recorded_nonce, result, 1, {}, is_adopted and replaces or '' }
  end
end
if now > expires_at_ms then
  return { 'expired', now }
end

local function record_result(result, until_ms)
  redis.call('SET', operation_key, fingerprint .. ' ' .. nonce .. ' ' .. result, 'PXAT', until_ms)
  return { 'result', nonce, result, 0, {}, replaces }
end

-- The new session's fields by name.
local fields = { ['m:replaces'] = is_replacing and old_ref or nil }
if is_adopted then
  if not old_session['m:guest'] and old_session['m:user'] ~= user_id then
    return record_result('other_user', rejection_until_ms)
  end
  local cart = { 'cart' }
  for name, value in pairs(old_session) do
    if string.find(name, '^[cd]:') then
      fields[name] = value
    end
    if string.find(name, '^c:') then
      cart[#cart + 1] = string.sub(name, 3) .. '=' .. value
    end
    -- `o:` holds the version in which an item was added. Rebase it, because the new session starts at version 1.
    if string.find(name, '^o:') then
      fields[name] = string.format('%.0f', value - old_session['m:version'])
    end
  end
  fields['m:adopted'] = table.concat(cart, ' ')
end
for i = 20, #ARGV, 2 do
  fields[ARGV[i]] = ARGV[i + 1]
end

-- Store the session. If the user then has too many, evict the least recently used.
local function format_integer(number)
  return string.format('%.0f', number)
end

local flat_fields = {}
local bytes = 0
local count = { ['d:'] = 0, ['c:'] = 0, ['m:'] = 0, ['o:'] = 0 }
for name, value in pairs(fields) do
  local kind = string.sub(name, 1, 2)
  count[kind] = count[kind] + 1
  if kind == 'd:' or kind == 'c:' then
    bytes = bytes + #name - 2 + #value
  end
  flat_fields[#flat_fields + 1] = name
  flat_fields[#flat_fields + 1] = value
end
if bytes > bytes_max then
  return record_result('too_large', rejection_until_ms)
end
if count['d:'] > fields_max then
  return record_result('too_many_fields', rejection_until_ms)
end

local user, flat_user = read_hash(user_key)
local epoch = user.epoch or '0'
local old_id = is_replacing and old_user_key == user_key and old_session['m:public']

-- Whether a sign-in that may still be running has replaced this session.
local function is_being_replaced(id)
  local replaced_ms, successor = string.match(user['r:' .. id] or '', '^(%S+) %S+ %S+ (%S+)$')
  return successor and user['s:' .. successor] and now < replaced_ms + pending_ms
end

local active = {}
local obsolete = {}
for field, value in pairs(user) do
  local kind, id = string.match(field, '^(.):(.*)$')
  local seen_ms, until_ms = string.match(value, '^%S+ (%S+) (%S+) ')
  if (kind == 's' and tonumber(until_ms) <= now) or (kind == 'o' and not user['s:' .. id]) then
    obsolete[#obsolete + 1] = field
  elseif id and kind ~= 'o' and id ~= old_id and not is_being_replaced(id) then
    if kind == 's' then
      active[#active + 1] = { field = field, seen_ms = tonumber(seen_ms) }
    else
      obsolete[#obsolete + 1] = field
    end
  end
end

local absolute_until_ms = now + absolute_ms
local until_ms = math.min(now + idle_ms, absolute_until_ms)
local times = { format_integer(now), format_integer(until_ms), format_integer(absolute_until_ms) }
local result = 'created '
  .. kid
  .. ' '
  .. public_id
  .. ' '
  .. table.concat(times, ' ')
  .. (is_adopted and ' adopted ' .. old_session['m:version'] or '')
local session = {
  session_key,
  'm:public',
  public_id,
  'm:token',
  token_hash,
  'm:user',
  user_id,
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
  unpack(flat_fields),
}
local entry = { user_key, 's:' .. public_id, table.concat({ times[1], times[1], times[2], device }, ' ') }
if old_id then
  entry[4] = 'r:' .. old_id
  entry[5] = table.concat({ times[1], times[1], '0', public_id }, ' ')
end
local reply = record_result(result, result_until_ms)
for _, write in ipairs({ session, entry }) do
  -- If Redis runs out of memory, it can reject a write mid-script. Nothing of the session then remains.
  local stored = redis.pcall('HSET', unpack(write))
  if type(stored) == 'table' then
    redis.call('DEL', operation_key, session_key)
    return stored
  end
end
redis.call('PEXPIREAT', session_key, times[2])
-- GT treats a key without a TTL as never expiring, so it would not set one on a new key.
if #flat_user == 0 then
  redis.call('PEXPIREAT', user_key, times[3])
else
  redis.call('PEXPIREAT', user_key, times[3], 'GT')
end

table.sort(active, function(a, b)
  return a.seen_ms < b.seen_ms or (a.seen_ms == b.seen_ms and a.field < b.field)
end)
for i = 1, #active + 1 - sessions_max do
  obsolete[#obsolete + 1] = active[i].field
  reply[5][i] = string.sub(active[i].field, 3)
end
-- Delete only after adding the new entry, because Redis deletes an empty hash, and its TTL with it.
if #obsolete > 0 then
  redis.call('HDEL', user_key, unpack(obsolete))
end
return reply

#!lua flags=allow-key-locking
-- Creates a session. It can replace another session, which is then revoked, and adopt the old session's cart and
-- fields.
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
-- ARGV[18..]  name and value of the session's fields and optional attributes, see record.ts
--
-- Returns { 'result', nonce, text, replayed, { public id, ... } }, listing the sessions evicted because there were too
--   many. The text is `created <kid> <public id> <created> <until> <absolute>`, plus ` adopted` after an adoption. Only
--   an adoption can fail, with the text `other_user`, `too_large` or `too_many_fields`. Without any change, it returns
--   { 'mismatch' }, { 'session_ended' } or { 'expired', now }.
-- Retry: with the same nonce, returns the stored result. If the client resends the request (same idempotency key and
--   fingerprint, new nonce), it gets the stored result while the session is active, and { 'session_ended' } after that.
--   A rejected adoption is attempted again. A session that has ended is never revived.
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

local now = now_ms()
local recorded = redis.call('GET', operation_key)
if recorded then
  local recorded_fingerprint, recorded_nonce, result = string.match(recorded, '^(%S+) (%S+) (.*)$')
  if recorded_fingerprint ~= fingerprint then
    return { 'mismatch' }
  end
  if recorded_nonce == nonce then
    return { 'result', recorded_nonce, result, 0, {} }
  end
  local recorded_id = string.match(result, '^created %S+ (%S+)')
  local entry = recorded_id and redis.call('HGET', user_key, 's:' .. recorded_id)
  local is_active = entry and tonumber(string.match(entry, '^%S+ %S+ (%S+) ')) > now
  if recorded_id and not is_active then
    return { 'session_ended' }
  end
  -- A rejected adoption may succeed next time.
  if recorded_id or result == 'too_many_sessions' then
    return { 'result', recorded_nonce, result, 1, {} }
  end
end
if now > expires_at_ms then
  return { 'expired', now }
end

local function record_result(result, until_ms)
  redis.call('SET', operation_key, fingerprint .. ' ' .. nonce .. ' ' .. result, 'PXAT', until_ms)
  return { 'result', nonce, result, 0, {} }
end

-- The new session's fields by name. `replaced_field` is the field of the replaced session in its user's hash.
local fields = {}
local replaced_field = nil
local is_adopted = false
if old_session_key then
  local old_session = read_hash(old_session_key)
  if authenticate(old_session, old_user_key, old_token_hash, now) then
    replaced_field, is_adopted = 's:' .. old_session['m:public'], adoption == 'adopt'
  end
  if is_adopted then
    if not old_session['m:guest'] and old_session['m:user'] ~= user_id then
      return record_result('other_user', rejection_until_ms)
    end
    for name, value in pairs(old_session) do
      if string.find(name, '^[cd]:') then
        fields[name] = value
      end
      -- `o:` holds the version in which an item was added. Rebase it, because the new session starts at version 1.
      if string.find(name, '^o:') then
        fields[name] = string.format('%.0f', value - old_session['m:version'])
      end
    end
  end
end
for i = 18, #ARGV, 2 do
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

local user = redis.call('HGETALL', user_key)
local epoch = '0'
local active = {}
local obsolete = {}
for i = 1, #user, 2 do
  local seen_ms, until_ms = string.match(user[i + 1], '^%S+ (%S+) (%S+) ')
  if user[i] == 'epoch' then
    epoch = user[i + 1]
  elseif user[i] == replaced_field or tonumber(until_ms) <= now then
    obsolete[#obsolete + 1] = user[i]
  else
    active[#active + 1] = { field = user[i], seen_ms = tonumber(seen_ms) }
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
  .. (is_adopted and ' adopted' or '')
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
local reply = record_result(result, result_until_ms)
for _, write in ipairs({ session, entry }) do
  -- If Redis runs out of memory, it can reject a write mid-script. Nothing of the session then remains, and the
  -- replaced one stays active.
  local stored = redis.pcall('HSET', unpack(write))
  if type(stored) == 'table' then
    redis.call('DEL', operation_key, session_key)
    return stored
  end
end
redis.call('PEXPIREAT', session_key, times[2])
-- GT treats a key without a TTL as never expiring, so it would not set one on a new key.
if #user == 0 then
  redis.call('PEXPIREAT', user_key, times[3])
else
  redis.call('PEXPIREAT', user_key, times[3], 'GT')
end

table.sort(active, function(a, b)
  return a.seen_ms < b.seen_ms
end)
for i = 1, #active + 1 - sessions_max do
  obsolete[#obsolete + 1] = active[i].field
  reply[5][i] = string.sub(active[i].field, 3)
end
-- Delete only after adding the new entry, because Redis deletes an empty hash, and its TTL with it.
if #obsolete > 0 then
  redis.call('HDEL', user_key, unpack(obsolete))
end
if replaced_field then
  redis.call('DEL', old_session_key)
  if old_user_key ~= user_key then
    redis.call('HDEL', old_user_key, replaced_field)
  end
end
return reply

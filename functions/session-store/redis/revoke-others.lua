#!lua flags=allow-key-locking
-- Revokes every session of a user except the caller's, and makes their in-flight writes fail.
--
-- KEYS[1]  operation (string): `<count> <is fresh>`, plus life_ms if it is fresh; lives until result_until_ms
-- KEYS[2]  session (hash, see record.ts): the caller's
-- KEYS[3]  user (hash): `epoch` and `s:<public id>`, see list-script.ts. Its TTL does not change: it already covers the
--          absolute timeout of every session
-- KEYS[4]  optional: the same user in the linked tenant, see tenants.ts. All sessions there are revoked
-- ARGV[1]  token hash
-- ARGV[2]  public id of the caller's session
-- ARGV[3]  hash of a fresh token, which is used if the caller's token has already been rotated
-- ARGV[4]  expires_at_ms: deadline after which the call is rejected
-- ARGV[5]  result_until_ms: when the stored result expires
--
-- Returns { 'ended', replaces, count, is fresh, life_ms if fresh }; or, without any change, { 'no_session' } or
--   { 'expired', now }. `is fresh` is 1 if the caller's token had already been rotated; the fresh token then replaces
--   it and its successor. Older tokens of the caller's session are revoked either way. update.lua describes life_ms,
--   and read.lua `replaces`.
-- Retry: returns the stored result and does not revoke sessions created since.
--
-- Needs from clock.lua: now_ms
-- Needs from authenticate.lua: is_expired, is_revoked, match_token, read_hash

local operation_key = KEYS[1]
local session_key = KEYS[2]
local user_key = KEYS[3]
local linked_user_key = KEYS[4]
local token_hash = ARGV[1]
local public_id = ARGV[2]
local fresh_token_hash = ARGV[3]
local expires_at_ms = tonumber(ARGV[4])
local result_until_ms = ARGV[5]

local recorded = redis.call('GET', operation_key)
if recorded then
  local reply = { 'ended', '' }
  for part in string.gmatch(recorded, '%S+') do
    reply[#reply + 1] = part
  end
  return reply
end
local now = now_ms()
local session = read_hash(session_key)
if is_expired(session, now) or not match_token(session, token_hash, now) then
  return { 'no_session' }
end
local user = read_hash(user_key)
local own_field = 's:' .. public_id
if is_revoked(session, user.epoch, user[own_field]) then
  return { 'no_session' }
end
if now > expires_at_ms then
  return { 'expired', now }
end

local others = {}
local predecessors = {}
local revoked = 0
for field, value in pairs(user) do
  if field ~= 'epoch' and field ~= own_field then
    if tonumber(string.match(value, '^%S+ %S+ (%S+) ')) > now then
      revoked = revoked + 1
    end
    others[#others + 1] = field
  end
end
local linked = {}
for field, value in pairs(linked_user_key and read_hash(linked_user_key) or {}) do
  if field ~= 'epoch' then
    linked[#linked + 1] = field
    if tonumber(string.match(value, '^%S+ %S+ (%S+) ')) > now then
      revoked = revoked + 1
    end
  end
end
for field in pairs(session) do
  if string.sub(field, 1, 2) == 'p:' then
    predecessors[#predecessors + 1] = field
  end
end
local is_fresh = session['m:token'] ~= token_hash
local life_ms = is_fresh and string.format('%.0f', session['m:absolute'] - session['m:created']) or nil
-- Revoking must succeed even if Redis is out of memory, unless a fresh token has to be stored.
local call = is_fresh and redis.call or redis.pcall
call('SET', operation_key, revoked .. ' ' .. (is_fresh and '1 ' .. life_ms or '0'), 'PXAT', result_until_ms)

-- This order keeps the caller's session active, whichever write a full store rejects. If the fresh token cannot be
-- stored, the operation is deleted, so that a retry does not report success.
local epoch = string.format('%.0f', (user.epoch or 0) + 1)
local writes = { { session_key, 'm:epoch', epoch }, { user_key, 'epoch', epoch } }
if is_fresh then
  writes[3] = { session_key, 'm:token', fresh_token_hash }
end
for _, write in ipairs(writes) do
  local stored = redis.pcall('HSET', unpack(write))
  if type(stored) == 'table' then
    if not is_fresh then
      break
    end
    redis.call('DEL', operation_key)
    return stored
  end
end
if #predecessors > 0 then
  redis.call('HDEL', session_key, unpack(predecessors))
end
if #others > 0 then
  redis.call('HDEL', user_key, unpack(others))
end
if #linked > 0 then
  -- As in revoke-all-by-user.lua.
  redis.pcall('HINCRBY', linked_user_key, 'epoch', 1)
  redis.call('HDEL', linked_user_key, unpack(linked))
end
return { 'ended', session['m:replaces'] or '', tostring(revoked), is_fresh and '1' or '0', life_ms }

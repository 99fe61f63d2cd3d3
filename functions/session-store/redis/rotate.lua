#!lua flags=allow-key-locking
-- Gives a session a new token. No TTL changes.
--
-- KEYS[1]  session (hash, see record.ts)
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- ARGV[1]  token hash
-- ARGV[2]  hash of the successor
-- ARGV[3]  kid of the secret from which the successor is derived, or '' for a random successor
-- ARGV[4]  expires_at_ms: deadline after which the call is rejected
-- ARGV[5]  grace_ms; 0 revokes this token and all earlier ones immediately
-- ARGV[6]  predecessors_max: maximum number of older tokens in their grace period
--
-- Returns { 'rotated', kid, created, until, absolute, now, replaces, idle_ms if the session overrides it }; or,
--   without any change, { 'no_session' } or { 'expired', now }. A token has only one successor, so if it was already
--   rotated, `kid` is that of the stored successor. read.lua describes `replaces`.
-- Retry: finds the successor and returns it; a random successor is found as the current token. A late duplicate finds a
--   different current token, or has expired.
--
-- Needs from clock.lua: now_ms
-- Needs from authenticate.lua: authenticate, read_hash

local session_key = KEYS[1]
local user_key = KEYS[2]
local token_hash = ARGV[1]
local successor_hash = ARGV[2]
local successor_kid = ARGV[3]
local expires_at_ms = tonumber(ARGV[4])
local grace_ms = ARGV[5]
local predecessors_max = tonumber(ARGV[6])

local now = now_ms()
local session = read_hash(session_key)
local current_hash, until_ms = session['m:token'], session['m:until']
local is_login = grace_ms == '0'
local is_retry = is_login and current_hash == successor_hash
local kid = authenticate(session, user_key, is_retry and successor_hash or token_hash, now)
if not kid then
  return { 'no_session' }
end

local function rotated(stored_kid)
  local created_ms, absolute_ms, replaces = session['m:created'], session['m:absolute'], session['m:replaces'] or ''
  return { 'rotated', stored_kid, created_ms, until_ms, absolute_ms, now, replaces, session['m:idle'] }
end

if current_hash ~= token_hash and not is_login then
  return rotated(kid)
end
if now > expires_at_ms then
  return { 'expired', now }
end

-- Each grace period ends at a different millisecond, so that the oldest token can be identified.
local valid_count = 0
local oldest = nil
local oldest_until_ms = nil
local new_until_ms = now + tonumber(grace_ms)
local obsolete = {}
for field, value in pairs(session) do
  if string.sub(field, 1, 2) == 'p:' then
    local valid_until_ms = tonumber(string.match(value, '^%S+'))
    if is_login or valid_until_ms <= now then
      obsolete[#obsolete + 1] = field
    else
      valid_count, new_until_ms = valid_count + 1, math.max(new_until_ms, valid_until_ms + 1)
      if not oldest or valid_until_ms < oldest_until_ms then
        oldest, oldest_until_ms = field, valid_until_ms
      end
    end
  end
end
if valid_count >= predecessors_max then
  obsolete[#obsolete + 1] = oldest
end
local updates = { 'm:token', successor_hash }
if not is_login then
  updates =
    { 'm:token', successor_hash, 'p:' .. token_hash, string.format('%.0f', new_until_ms) .. ' ' .. successor_kid }
end
redis.call('HSET', session_key, unpack(updates))
if #obsolete > 0 then
  redis.call('HDEL', session_key, unpack(obsolete))
end
return rotated(successor_kid)

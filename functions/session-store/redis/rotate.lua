#!lua flags=allow-key-locking
-- Gives a session a new token. No TTL changes.
--
-- KEYS[1]  session (hash, see record.ts)
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- ARGV[1]  token hash
-- ARGV[2]  hash of the successor
-- ARGV[3]  kid of the secret from which the successor is derived, or '' for a random successor
-- ARGV[4]  expires_at_ms
-- ARGV[5]  grace_ms; 0 revokes this token and all earlier ones immediately
-- ARGV[6]  predecessors_max
--
-- Returns { 'rotated', kid, created, until, absolute, now, idle_ms if it has its own }; or, without any change,
--   { 'no_session' } or { 'expired', now }. `kid` belongs to the stored successor, because a token has only one.
-- Retry: finds the successor and returns it; a random successor is found as the current token. A late duplicate finds a
--   different current token, or has expired.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local flat = redis.call('HGETALL', KEYS[1])
local s = {}
for i = 1, #flat, 2 do
  s[flat[i]] = flat[i + 1]
end
local token, until_ms = s['m:token'], s['m:until']
local grace, kid = string.match(s['p:' .. ARGV[1]] or '', '^(%S+) (%S+)$')
local is_login = ARGV[5] == '0'
local is_mine = ARGV[5] == '0' and token == ARGV[2]
if not token or tonumber(until_ms) <= now then
  return { 'no_session' }
end
if token ~= ARGV[1] and not is_mine and not (grace and tonumber(grace) > now) then
  return { 'no_session' }
end
local user = redis.call('HMGET', KEYS[2], 'epoch', 's:' .. s['m:public'])
if not user[2] or tonumber(s['m:epoch']) < tonumber(user[1] or 0) then
  return { 'no_session' }
end

local function rotated(kid)
  return { 'rotated', kid, s['m:created'], until_ms, s['m:absolute'], now, s['m:idle'] }
end

if token ~= ARGV[1] and not is_login then
  return rotated(kid)
end
if now > tonumber(ARGV[4]) then
  return { 'expired', now }
end

-- Each grace period ends at a different millisecond, so that the oldest token is known.
local working = 0
local oldest = nil
local oldest_until = nil
local ends = now + tonumber(ARGV[5])
local gone = {}
for field, value in pairs(s) do
  if string.sub(field, 1, 2) == 'p:' then
    local ends_ms = tonumber(string.match(value, '^%S+'))
    if is_login or ends_ms <= now then
      gone[#gone + 1] = field
    else
      working, ends = working + 1, math.max(ends, ends_ms + 1)
      if not oldest or ends_ms < oldest_until then
        oldest, oldest_until = field, ends_ms
      end
    end
  end
end
if working >= tonumber(ARGV[6]) then
  gone[#gone + 1] = oldest
end
local set = { 'm:token', ARGV[2] }
if not is_login then
  set = { 'm:token', ARGV[2], 'p:' .. ARGV[1], string.format('%.0f', ends) .. ' ' .. ARGV[3] }
end
redis.call('HSET', KEYS[1], unpack(set))
if #gone > 0 then
  redis.call('HDEL', KEYS[1], unpack(gone))
end
return rotated(ARGV[3])

#!lua flags=allow-key-locking
-- Lets one of many concurrent reads load an item. That read gets a grant: permission to cache the result (fill.lua).
--
-- KEYS[1]  data (string): the cached entry
-- KEYS[2]  lease (string): the newest grant, then each token with its grant: `<newest> <token> <grant> ...`. An
--          invalidation deletes it, so no read can cache a value that it loaded earlier. The token `*` tells
--          fill.lua that a read is waiting
-- KEYS[3]  awaited (string): the grants that reads have waited for, in that order: ` <grant> <grant> `
-- KEYS[4]  handoff (string): the result of such a load, see fill.lua. An invalidation deletes neither of these two
-- ARGV[1]  token: identifies the read
-- ARGV[2]  wait_ms: how long other reads wait after a grant before the next one gets a grant too
-- ARGV[3]  grant_ttl_ms: how long a grant is valid
-- ARGV[4]  mode: 'absent' returns the entry if there is one, 'refresh' loads a replacement, and 'replace' loads one
--          only while the entry that the cursor names is still there
-- ARGV[5]  max_wait_ms: the longest wait after a renewal, which moves `<newest>` ahead (renew.lua)
-- ARGV[6]  cursor: the grant that this read waits for, or the load time of an expired entry, which then counts as
--          missing. Any other value has no effect
--
-- Returns { 'entry', entry }, { 'handoff', entry }, { 'granted', grant }, or { 'held', cursor } while another read is
--   loading. A grant is its time of issue in microseconds. If the read skips an expired entry, 'held' also returns the
--   holder's grant. The mode 'replace' returns { 'none' } if there is no entry.
-- Retry: safe, even when late: a token that has a grant gets the same one again. After an invalidation it gets a new
--   one, and a read that holds the old one cannot store with it. The two grants differ because the invalidation ran in
--   between; only a clock set back to the same microsecond could repeat a grant.

local data_key = KEYS[1]
local lease_key = KEYS[2]
local awaited_key = KEYS[3]
local handoff_key = KEYS[4]
local token = ARGV[1]
local wait_ms = ARGV[2]
local grant_ttl_ms = ARGV[3]
local mode = ARGV[4]
local max_wait_ms = ARGV[5]
local cursor = ARGV[6]

-- Room for 512 grants, each with 16 digits and a space.
local AWAITED_LENGTH_MAX = 512 * 17

-- 1. Return the cached entry, or the grant that this read already has.
local found = redis.call('MGET', data_key, lease_key, awaited_key, handoff_key)
local entry, lease, awaited, handoff = found[1], found[2], found[3] or ' ', found[4]
if mode ~= 'refresh' and entry and (string.match(entry, '^1 %S+ (%d+) ') or '') ~= cursor then
  return { 'entry', entry }
end
local newest, grants = string.match(lease or '0', '^(%d+)(.*)$')
local _, token_end = string.find(grants, ' ' .. token .. ' ', 1, true)
if token_end then
  return { 'granted', string.match(grants, '%d+', token_end + 1) }
end
if mode == 'replace' and not entry then
  return { 'none' }
end

-- 2. Return the result of the load that this read waits for, or of a later one.
local _, cursor_end = string.find(awaited, ' ' .. cursor .. ' ', 1, true)
if cursor_end and handoff then
  local header_end = string.find(handoff, '|', 1, true)
  if string.find(string.sub(handoff, 1, header_end), ' ' .. cursor .. ' ', 1, true) then
    return { 'handoff', string.sub(handoff, header_end + 1) }
  end
end

local time = redis.call('TIME')
local now_us = time[1] * 1000000 + time[2]

-- 3. Wait for the holder of the lease. A refresh does not poll again, and a read that skips an expired entry still
-- needs its cursor for that. If the remaining wait exceeds the maximum, the clock was set back, so nobody waits.
local left_us = newest + wait_ms * 1000 - now_us
if left_us > 0 and left_us <= max_wait_ms * 1000 then
  if mode == 'refresh' then
    return { 'held', cursor }
  end
  local current = string.match(grants, '%d+$')
  if entry then
    return { 'held', cursor, current }
  end
  if not string.find(awaited, ' ' .. current .. ' ', 1, true) then
    redis.call('SET', awaited_key, string.sub(awaited .. current, -AWAITED_LENGTH_MAX) .. ' ', 'PX', grant_ttl_ms)
    redis.call('SET', lease_key, newest .. ' * ' .. current .. grants, 'KEEPTTL')
  end
  return { 'held', cursor_end and cursor or current }
end

-- 4. Issue a grant.
local valid_grants = ''
for other_token, other_grant in string.gmatch(grants, '(%S+) (%d+)') do
  if now_us - other_grant < grant_ttl_ms * 1000 then
    valid_grants = valid_grants .. ' ' .. other_token .. ' ' .. other_grant
  end
end
local grant = time[1] .. string.format('%06d', tonumber(time[2]))
redis.call('SET', lease_key, grant .. valid_grants .. ' ' .. token .. ' ' .. grant, 'PX', grant_ttl_ms)
return { 'granted', grant }

#!lua flags=allow-key-locking
-- Lets one of many concurrent reads load an item. That read gets a grant: permission to cache the result (fill.lua).
--
-- KEYS[1]  data (string): the cached entry
-- KEYS[2]  lease (string): the newest grant, then each token with its grant: `<newest> <token> <grant> ...`. An
--          invalidation deletes it, so no read can cache a value that it loaded earlier
-- ARGV[1]  token: identifies the read
-- ARGV[2]  wait_ms: how long other reads wait after a grant before the next one gets a grant too
-- ARGV[3]  grant_ttl_ms: how long a grant is valid
-- ARGV[4]  mode: 'absent' returns the entry if there is one, 'refresh' loads a replacement
-- ARGV[5]  max_wait_ms (optional): the longest wait after a renewal, which moves `<newest>` ahead (renew.lua)
-- ARGV[6]  expired_load_time (optional): an entry with this load time counts as missing
--
-- Returns { 'entry', entry }, { 'granted', grant }, or { 'held' } while another read is loading. A grant is its time of
--   issue in microseconds.
-- Retry: safe, even when late: a token that has a grant gets the same one again. After an invalidation it gets a new
--   one, and a read that holds the old one cannot store with it. The two grants differ because the invalidation ran in
--   between; only a clock set back to the same microsecond could repeat a grant.

local data_key = KEYS[1]
local lease_key = KEYS[2]
local token = ARGV[1]
local wait_ms = ARGV[2]
local grant_ttl_ms = ARGV[3]
local mode = ARGV[4]
local max_wait_ms = ARGV[5]
local expired_load_time = ARGV[6]

local lease
if mode == 'absent' then
  local found = redis.call('MGET', data_key, lease_key)
  if found[1] and (string.match(found[1], '^1 %S+ (%d+) ') or '') ~= expired_load_time then
    return { 'entry', found[1] }
  end
  lease = found[2]
else
  lease = redis.call('MGET', lease_key)[1]
end

local newest, grants = string.match(lease or '0', '^(%d+)(.*)$')
local _, token_end = string.find(grants, ' ' .. token .. ' ', 1, true)
if token_end then
  return { 'granted', string.match(grants, '%d+', token_end + 1) }
end

-- If the remaining wait exceeds the maximum, the clock was set back, so issue a grant without waiting.
local time = redis.call('TIME')
local now_us = time[1] * 1000000 + time[2]
local wait_us = wait_ms * 1000
local left_us = newest + wait_us - now_us
if left_us > 0 and left_us <= tonumber(max_wait_ms or wait_ms) * 1000 then
  return { 'held' }
end

local valid_grants = ''
for other_token, other_grant in string.gmatch(grants, '(%S+) (%d+)') do
  if now_us - other_grant < grant_ttl_ms * 1000 then
    valid_grants = valid_grants .. ' ' .. other_token .. ' ' .. other_grant
  end
end
local grant = time[1] .. string.format('%06d', tonumber(time[2]))
redis.call('SET', lease_key, grant .. valid_grants .. ' ' .. token .. ' ' .. grant, 'PX', grant_ttl_ms)
return { 'granted', grant }

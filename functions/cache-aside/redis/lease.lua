#!lua flags=allow-key-locking
-- Lets one of many concurrent reads load an item. Its grant is the right to store the result (fill.lua).
--
-- KEYS[1]  data (string): the cached entry
-- KEYS[2]  lease (string): the newest grant, then each token with its grant: `<newest> <token> <grant> ...`. An
--          invalidation deletes it, so nobody can store what was loaded earlier
-- ARGV[1]  token: identifies the read
-- ARGV[2]  wait_ms: how long other reads wait after a grant before the next one gets a grant too
-- ARGV[3]  kept_ms: how long a grant is valid
-- ARGV[4]  mode: 'absent' returns the entry if there is one, 'refresh' loads a replacement
-- ARGV[5]  max_wait_ms (optional): the longest wait after a renewal, which moves `<newest>` ahead (renew.lua)
-- ARGV[6]  expired (optional): an entry with this load time counts as missing
--
-- Returns { 'entry', entry }, { 'granted', grant }, or { 'held' } while another read is loading. A grant is its time of
--   issue in microseconds.
-- Retry: safe, even when late: a token that has a grant gets the same one again. After an invalidation it gets a new
--   one, and a read that holds the old one cannot store with it. The two differ because a Postgres query and a write
--   happened in between; only a clock set back to the same microsecond could repeat a grant.

local lease
if ARGV[4] == 'absent' then
  local found = redis.call('MGET', KEYS[1], KEYS[2])
  if found[1] and (string.match(found[1], '^1 %S+ (%d+) ') or '') ~= ARGV[6] then
    return { 'entry', found[1] }
  end
  lease = found[2]
else
  lease = redis.call('MGET', KEYS[2])[1]
end

local newest, grants = string.match(lease or '0', '^(%d+)(.*)$')
local _, known = string.find(grants, ' ' .. ARGV[1] .. ' ', 1, true)
if known then
  return { 'granted', string.match(grants, '%d+', known + 1) }
end

-- More time left than the longest wait means that the clock was set back: then nobody waits.
local time = redis.call('TIME')
local now_us = time[1] * 1000000 + time[2]
local wait_us = ARGV[2] * 1000
local left_us = newest + wait_us - now_us
if left_us > 0 and left_us <= tonumber(ARGV[5] or ARGV[2]) * 1000 then
  return { 'held' }
end

local valid = ''
for token, grant in string.gmatch(grants, '(%S+) (%d+)') do
  if now_us - grant < ARGV[3] * 1000 then
    valid = valid .. ' ' .. token .. ' ' .. grant
  end
end
local grant = time[1] .. string.format('%06d', tonumber(time[2]))
redis.call('SET', KEYS[2], grant .. valid .. ' ' .. ARGV[1] .. ' ' .. grant, 'PX', ARGV[3])
return { 'granted', grant }

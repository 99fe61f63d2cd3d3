#!lua flags=allow-key-locking
-- Lets one of many reads load an item. Its grant is the right to store what it has loaded (`fill.lua`).
--
-- KEYS[1]  data     string: the cached entry
-- KEYS[2]  lease    string: the last of all grants, then each token with its grant: '<newest> <token> <grant> …'. An
--                   invalidation deletes it, so that nobody can store what was loaded before.
-- ARGV[1]  token    names the read
-- ARGV[2]  wait_ms  how long other reads wait after a grant; then the next one gets a grant too
-- ARGV[3]  kept_ms  how long a grant is valid
-- ARGV[4]  mode     'absent': return the entry if there is one; 'refresh': load to replace it
--
-- Returns { 'entry', entry }, { 'granted', grant }, or { 'held' } while another read is loading. A grant is the time when
-- it was made, in microseconds.
--
-- Safe to send twice and to arrive late: a token that has a grant gets the same one again. After an invalidation it gets
-- a new one, and a read that was given the old one cannot store with it. (The two differ: a query and a write in Postgres
-- took place between them. Only a clock that is set back to the same microsecond could repeat one.)

local lease
if ARGV[4] == 'absent' then
  local found = redis.call('MGET', KEYS[1], KEYS[2])
  if found[1] then return { 'entry', found[1] } end
  lease = found[2]
else
  lease = redis.call('MGET', KEYS[2])[1]
end

local newest, grants = string.match(lease or '0', '^(%d+)(.*)$')
local _, known = string.find(grants, ' ' .. ARGV[1] .. ' ', 1, true)
if known then return { 'granted', string.match(grants, '%d+', known + 1) } end

-- More time left than wait_ms means that the clock was set back: then nobody waits.
local time = redis.call('TIME')
local now_us = time[1] * 1000000 + time[2]
local wait_us = ARGV[2] * 1000
local left_us = newest + wait_us - now_us
if left_us > 0 and left_us <= wait_us then return { 'held' } end

local valid = ''
for token, grant in string.gmatch(grants, '(%S+) (%d+)') do
  if now_us - grant < ARGV[3] * 1000 then valid = valid .. ' ' .. token .. ' ' .. grant end
end
local grant = time[1] .. string.format('%06d', tonumber(time[2]))
redis.call('SET', KEYS[2], grant .. valid .. ' ' .. ARGV[1] .. ' ' .. grant, 'PX', ARGV[3])
return { 'granted', grant }

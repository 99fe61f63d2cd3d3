#!lua flags=allow-key-locking
-- Caches the entry that a read has loaded, unless the item was invalidated after the read got its grant (lease.lua).
-- Either way, it hands the entry to the reads that have waited for it, where no invalidation can delete it.
--
-- KEYS[1]  data (string): the cached entry
-- KEYS[2]  lease (string): the grants, see lease.lua
-- KEYS[3]  awaited (string): the grants that reads have waited for, see lease.lua
-- KEYS[4]  handoff (string): ` <grant> <grant> |<entry>`, an entry for the reads that wait for one of these grants
-- ARGV[1]  token: identifies the read
-- ARGV[2]  grant that the read got before loading
-- ARGV[3]  entry to cache
-- ARGV[4]  entry_expires_at_ms: when the entry expires, by the clock that issues the grants
-- ARGV[5]  grant_ttl_ms: how long the grants of other reads stay valid
--
-- Returns 1 if the entry was cached, 0 if the grant is no longer valid.
-- Retry: safe, even when late: a grant works once, and an invalidation deletes it. A handoff never replaces that of
--   the same load or a later one.

local data_key = KEYS[1]
local lease_key = KEYS[2]
local awaited_key = KEYS[3]
local handoff_key = KEYS[4]
local token = ARGV[1]
local grant = ARGV[2]
local entry = ARGV[3]
local entry_expires_at_ms = ARGV[4]
local grant_ttl_ms = ARGV[5]

-- The longest deadline of a request. A batch read can spend that long on other items before it polls again.
local HANDOFF_TTL_MS_MIN = 10000

local function hand_off()
  local found = redis.call('MGET', awaited_key, handoff_key)
  local awaited, previous = found[1] or '', found[2] or '|'
  local _, grant_end = string.find(awaited, ' ' .. grant .. ' ', 1, true)
  local header_end = string.find(previous, '|', 1, true)
  if not grant_end or string.find(string.sub(previous, 1, header_end), ' ' .. grant .. ' ', 1, true) then
    return
  end
  -- Between polls, a client pauses for a fifth of the time that it has already waited.
  local time = redis.call('TIME')
  local load_ms = time[1] * 1000 - grant / 1000
  local ttl_ms = HANDOFF_TTL_MS_MIN + math.ceil(math.max(0, load_ms) / 4)
  redis.call('SET', handoff_key, string.sub(awaited, 1, grant_end) .. '|' .. entry, 'PX', ttl_ms)
end

local lease = redis.call('GETDEL', lease_key) or ''
if not string.find(lease .. ' ', ' ' .. token .. ' ' .. grant .. ' ', 1, true) then
  if lease ~= '' then
    redis.call('SET', lease_key, lease, 'PX', grant_ttl_ms)
  end
  hand_off()
  return 0
end
redis.call('SET', data_key, entry, 'PXAT', entry_expires_at_ms)
if string.find(lease, ' * ', 1, true) then
  hand_off()
end
return 1

#!lua flags=allow-key-locking
-- Fragment: functions for expiring keys. `withExpiring` prepends it to a script.
--
-- Releases without expiry support treat such a record as a tombstone, because its version is not in field `v` but in
-- `x`: `<last change> <expiry> <version>`. If such a release changes the record, `x` no longer matches its last change.
--
-- Defines: SEQUENCES_PER_MS, clear_stale_expiry, deletion_time, format_expiry, index_entry, index_expiring,
--   parse_expiry, stripe_time, sweep_expiring

-- sequence.ts explains these.
local SEQUENCES_PER_MS = 8
local CLOCK_SKEW_MS_MAX = 10000

local function parse_expiry(change, x)
  local expiry_change, expires_at, version = string.match(x or '', '^(%S+) (%d+) (%S+)$')
  if expiry_change and expiry_change == change then
    return tonumber(expires_at), version
  end
end

local function format_expiry(change, expires_at, version)
  return string.format('%s %.0f %s', change, expires_at, version)
end

-- Returns the time against which a stripe checks expiry. sequence.ts has the same function.
local function stripe_time(last, now)
  local last_ms = math.floor(tonumber(last or 0) / SEQUENCES_PER_MS)
  return last_ms > now and last_ms <= now + CLOCK_SKEW_MS_MAX and last_ms or now
end

-- The expiry index has members `<time> <key>`, scored by the sequence number of the last change. `time` is when Redis
-- deletes the record: an expired record is retained for as long as a tombstone. The index expires with its last record.
local function index_entry(member, expires_at, ops, tombstone_ms, guarded_ms)
  local retention_ms = string.find(ops, ',fenced,', 1, true) and guarded_ms or tombstone_ms
  return string.format('%.0f ', expires_at + retention_ms) .. member
end

-- Removes what a release without expiry support left behind when it replaced the value: the outdated field `x` and its
-- index entry.
local function clear_stale_expiry(record, index, member, x, tombstone_ms, guarded_ms)
  local expires_at = string.match(x, ' (%d+) ')
  local function stale_entry(ops)
    return index_entry(member, expires_at, ops, tombstone_ms, guarded_ms)
  end
  redis.call('ZREM', index, stale_entry(''), stale_entry(',fenced,'))
  redis.call('HDEL', record, 'x')
end

local function deletion_time(entry)
  return tonumber(string.match(entry, '^%d+'))
end

local function index_expiring(index, sequence, entry)
  redis.call('ZADD', index, sequence, entry)
  local time = deletion_time(entry)
  if redis.call('PEXPIREAT', index, time, 'GT') == 0 then
    redis.call('PEXPIREAT', index, time, 'NX')
  end
end

-- Scans a different range of members each time, and removes those whose records are gone.
local function sweep_expiring(index, now)
  local from = now * 4 % redis.call('ZCARD', index)
  local obsolete = {}
  for _, entry in ipairs(redis.call('ZRANGE', index, from, from + 63)) do
    if deletion_time(entry) < now then
      obsolete[#obsolete + 1] = entry
    end
  end
  if #obsolete > 0 then
    redis.call('ZREM', index, unpack(obsolete))
  end
end

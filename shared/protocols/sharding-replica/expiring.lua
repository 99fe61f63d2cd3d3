#!lua flags=allow-key-locking
-- Fragment: functions for expiring keys. `withExpiring` prepends it to a script.
--
-- Releases without expiry support treat such a record as a tombstone, because its version is not in field `v` but in
-- `x`: `<last change> <expiry> <version>`. If they change the record, `x` no longer matches its last change.
--
-- Defines: entry_of, expiry_of, expiry_text, forget_expiry, index_expiring, sweep_expiring, time_of, time_of_stripe

local function expiry_of(change, x)
  local of, expires_at, version = string.match(x or '', '^(%S+) (%d+) (%S+)$')
  if of and of == change then
    return tonumber(expires_at), version
  end
end

local function expiry_text(change, expires_at, version)
  return string.format('%s %.0f %s', change, expires_at, version)
end

-- The time against which a stripe checks expiry, as timeOfStripe does in sequence.ts.
local function time_of_stripe(last, now)
  local last_ms = math.floor(tonumber(last or 0) / 8)
  return last_ms > now and last_ms <= now + 10000 and last_ms or now
end

-- The index of these keys has members `<time> <key>`, with the sequence of the last change as their score. At that time
-- Redis deletes the record, which is remembered after its expiry for as long as a deleted one. The index lives as long
-- as the last record.
local function entry_of(member, expires_at, ops, tombstone_ms, guarded_ms)
  local keep_ms = string.find(ops, ',fenced,', 1, true) and guarded_ms or tombstone_ms
  return string.format('%.0f ', expires_at + keep_ms) .. member
end

-- Removes what releases without expiry support left behind when they replaced a value: x, which no longer matches, and
-- its member.
local function forget_expiry(record, index, member, x, tombstone_ms, guarded_ms)
  local expires_at = string.match(x, ' (%d+) ')
  local function left(ops)
    return entry_of(member, expires_at, ops, tombstone_ms, guarded_ms)
  end
  redis.call('ZREM', index, left(''), left(',fenced,'))
  redis.call('HDEL', record, 'x')
end

local function time_of(entry)
  return tonumber(string.match(entry, '^%d+'))
end

local function index_expiring(index, sequence, entry)
  redis.call('ZADD', index, sequence, entry)
  local time = time_of(entry)
  if redis.call('PEXPIREAT', index, time, 'GT') == 0 then
    redis.call('PEXPIREAT', index, time, 'NX')
  end
end

-- Scans a different range of members each time, and removes those whose records are gone.
local function sweep_expiring(index, now)
  local from = now * 4 % redis.call('ZCARD', index)
  local gone = {}
  for _, entry in ipairs(redis.call('ZRANGE', index, from, from + 63)) do
    if time_of(entry) < now then
      gone[#gone + 1] = entry
    end
  end
  if #gone > 0 then
    redis.call('ZREM', index, unpack(gone))
  end
end

#!lua flags=allow-key-locking
-- Stores copied records, unless this shard has a newer one.
--
-- KEYS[1..]  per record: stripe, live, dead, guarded, expiring, record; see functions/sharding-replica/redis/write.lua
-- ARGV[1]    tombstone_ms: how long a tombstone is retained
-- ARGV[2]    guarded_ms: how long a tombstone with fencing tokens is retained
-- ARGV[3..]  per record: slot, expected mark of the slot, member, change, writes, version, type, value, expiry; fields
--            that a record lacks are empty
--
-- Returns the slots that were skipped because their mark is not the expected one. TTLs are the same as in write.lua.
-- Retry: changes nothing. A late call is skipped, because the slot's mark has changed by then.
--
-- Needs from expiring.lua: deletion_time, index_entry, index_expiring, parse_expiry

local tombstone_ms = ARGV[1]
local guarded_ms = ARGV[2]

local function parse_change(change)
  local epoch, sequence = string.match(change, '^(%d+)%.(%d+)')
  return tonumber(epoch), tonumber(sequence)
end

local function is_newer(change, old_change)
  local epoch, sequence = parse_change(change)
  local old_epoch, old_sequence = parse_change(old_change)
  return epoch > old_epoch or (epoch == old_epoch and sequence > old_sequence)
end

local rejected = {}
for i = 0, #KEYS / 6 - 1 do
  local stripe, live, dead, guarded, expiring, record = unpack(KEYS, 6 * i + 1, 6 * i + 6)
  local slot, expected_mark, member, change, ops, version, content_type, value, expiry_field =
    unpack(ARGV, 9 * i + 3, 9 * i + 11)
  local mark, last = unpack(redis.call('HMGET', stripe, slot, 'last'))
  local old_change, old_ops, old_expiry_field = unpack(redis.call('HMGET', record, 'c', 'o', 'x'))
  if mark ~= expected_mark then
    rejected[#rejected + 1] = slot
  elseif is_newer(change, old_change or '0.0.0') then
    local _, sequence = parse_change(change)
    local expires_at, old_expires_at = parse_expiry(change, expiry_field), parse_expiry(old_change, old_expiry_field)
    local entry = expires_at and index_entry(member, expires_at, ops, tombstone_ms, guarded_ms)
    local old_entry = old_expires_at and index_entry(member, old_expires_at, old_ops, tombstone_ms, guarded_ms)
    local index = live
    local retention_ms = nil
    if version == '' then
      index, retention_ms = dead, tombstone_ms
      if string.find(ops, ',fenced,', 1, true) then
        index, retention_ms = guarded, guarded_ms
      end
    end
    -- Update the index first, because it may be full. If that write fails, the record is unchanged for the retry.
    if entry then
      index_expiring(expiring, sequence, entry)
    else
      redis.call('ZADD', index, sequence, member)
    end
    redis.call('HSET', stripe, 'last', math.max(tonumber(last or 0), sequence))
    redis.call('DEL', record)
    redis.call('HSET', record, 'c', change, 'o', ops)
    if entry then
      redis.call('HSET', record, 'x', expiry_field, 't', content_type, 'b', value)
      redis.call('PEXPIREAT', record, deletion_time(entry))
      redis.call('ZREM', live, member)
    elseif version == '' then
      redis.call('PEXPIRE', record, retention_ms)
      redis.call('ZREM', live, member)
      redis.call('PEXPIRE', index, retention_ms)
    else
      redis.call('HSET', record, 'v', version, 't', content_type, 'b', value)
    end
    if old_entry and old_entry ~= entry then
      redis.call('ZREM', expiring, old_entry)
    end
  end
end
return rejected

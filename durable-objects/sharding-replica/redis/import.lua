#!lua flags=allow-key-locking
-- Stores copied records, unless this shard has a newer one.
--
-- KEYS[1..]  per record: stripe, live, dead, guarded, expiring, record; see functions/sharding-replica/redis/write.lua
-- ARGV[1]    tombstone_ms
-- ARGV[2]    guarded_ms
-- ARGV[3..]  per record: slot, expected mark of the slot, member, change, writes, version, type, value, expiry; fields
--            that a record lacks are empty
--
-- Returns the slots that have a different mark. TTLs are the same as in write.lua.
-- Retry: changes nothing. Neither does a late call, because the slot has a different mark by then.
--
-- Needs from expiring.lua: entry_of, expiry_of, index_expiring, time_of

local function parts(change)
  local epoch, sequence = string.match(change, '^(%d+)%.(%d+)')
  return tonumber(epoch), tonumber(sequence)
end

local function newer(change, held)
  local epoch, sequence = parts(change)
  local heldEpoch, heldSequence = parts(held)
  return epoch > heldEpoch or (epoch == heldEpoch and sequence > heldSequence)
end

local refused = {}
for i = 0, #KEYS / 6 - 1 do
  local stripe, live, dead, guarded, expiring, record = unpack(KEYS, 6 * i + 1, 6 * i + 6)
  local slot, wanted, member, change, ops, version, type, value, x = unpack(ARGV, 9 * i + 3, 9 * i + 11)
  local mark, last = unpack(redis.call('HMGET', stripe, slot, 'last'))
  local held, heldOps, heldX = unpack(redis.call('HMGET', record, 'c', 'o', 'x'))
  if mark ~= wanted then
    refused[#refused + 1] = slot
  elseif newer(change, held or '0.0.0') then
    local _, sequence = parts(change)
    local expires_at, heldExpiry = expiry_of(change, x), expiry_of(held, heldX)
    local entry = expires_at and entry_of(member, expires_at, ops, ARGV[1], ARGV[2])
    local heldEntry = heldExpiry and entry_of(member, heldExpiry, heldOps, ARGV[1], ARGV[2])
    local index = live
    local keep_ms = nil
    if version == '' then
      index, keep_ms = dead, ARGV[1]
      if string.find(ops, ',fenced,', 1, true) then
        index, keep_ms = guarded, ARGV[2]
      end
    end
    -- The index goes first, because it may be full. A retry then finds the record unchanged.
    if entry then
      index_expiring(expiring, sequence, entry)
    else
      redis.call('ZADD', index, sequence, member)
    end
    redis.call('HSET', stripe, 'last', math.max(tonumber(last or 0), sequence))
    redis.call('DEL', record)
    redis.call('HSET', record, 'c', change, 'o', ops)
    if entry then
      redis.call('HSET', record, 'x', x, 't', type, 'b', value)
      redis.call('PEXPIREAT', record, time_of(entry))
      redis.call('ZREM', live, member)
    elseif version == '' then
      redis.call('PEXPIRE', record, keep_ms)
      redis.call('ZREM', live, member)
      redis.call('PEXPIRE', index, keep_ms)
    else
      redis.call('HSET', record, 'v', version, 't', type, 'b', value)
    end
    if heldEntry and heldEntry ~= entry then
      redis.call('ZREM', expiring, heldEntry)
    end
  end
end
return refused

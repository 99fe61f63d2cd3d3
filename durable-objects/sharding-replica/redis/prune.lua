#!lua flags=allow-key-locking
-- Deletes copied values that the source no longer has, unless a newer change has been copied since. Tombstones stay.
--
-- KEYS[1..]  per record: stripe, live, dead, guarded, expiring, record; see shared/protocols/sharding-replica/keys.ts
-- ARGV[1..]  per record: slot, expected mark of the slot, member, its entry in `expiring` or '', sequence number
--
-- Returns the slots in which it deleted something.
-- Retry: changes nothing, even if it arrives late.

local pruned = {}
for i = 0, #KEYS / 6 - 1 do
  local stripe, live, _, _, expiring, record = unpack(KEYS, 6 * i + 1, 6 * i + 6)
  local slot, expected_mark, member, entry, sequence = unpack(ARGV, 5 * i + 1, 5 * i + 5)
  local index = entry == '' and live or expiring
  local name = entry == '' and member or entry
  local is_listed = tonumber(redis.call('ZSCORE', index, name) or 0) == tonumber(sequence)
  if is_listed and redis.call('HGET', stripe, slot) == expected_mark then
    redis.call('ZREM', index, name)
    if string.match(redis.call('HGET', record, 'c') or '', '^%d+%.(%d+)') == sequence then
      redis.call('DEL', record)
    end
    pruned[#pruned + 1] = slot
  end
end
return pruned

#!lua flags=allow-key-locking
-- Deletes records of slots that this shard does not own.
--
-- KEYS[1..]  per record: stripe, live, dead, guarded, expiring, record; see shared/protocols/sharding-replica/keys.ts
-- ARGV[1]    expected mark of the slots
-- ARGV[2..]  per record: slot, member, and its entry in `expiring` or ''
--
-- Returns the slots that were skipped because their mark is not the expected one.
-- Retry: changes nothing, even if it arrives late.

local expected_mark = ARGV[1]

local rejected = {}
for i = 0, #KEYS / 6 - 1 do
  local stripe, live, dead, guarded, expiring, record = unpack(KEYS, 6 * i + 1, 6 * i + 6)
  local slot, member, entry = unpack(ARGV, 3 * i + 2, 3 * i + 4)
  if redis.call('HGET', stripe, slot) ~= expected_mark then
    rejected[#rejected + 1] = slot
  else
    redis.call('DEL', record)
    redis.call('ZREM', live, member)
    redis.call('ZREM', dead, member)
    redis.call('ZREM', guarded, member)
    if entry ~= '' then
      redis.call('ZREM', expiring, entry)
    end
  end
end
return rejected

#!lua flags=no-writes,allow-key-locking
-- Lists the records of slots that changed after a sequence number, oldest change first.
--
-- KEYS[1..]  per slot: stripe, live, dead, guarded, expiring; see shared/protocols/sharding-replica/keys.ts
-- ARGV[1]    maximum number of members to return from each index
-- ARGV[2..]  per slot: its number, and the sequence number after which to list
--
-- Returns per slot { mark, last sequence number of the stripe, live, dead, guarded, expiring }. Each index is a list of
--   member, sequence, ...
-- Retry: safe, read-only.

local limit = ARGV[1]

local slots = {}
for i = 0, #KEYS / 5 - 1 do
  local slot = ARGV[2 * i + 2]
  local after = '(' .. ARGV[2 * i + 3]
  slots[i + 1] = redis.call('HMGET', KEYS[5 * i + 1], slot, 'last')
  for index = 2, 5 do
    local key = KEYS[5 * i + index]
    slots[i + 1][index + 1] = redis.call('ZRANGE', key, after, '+inf', 'BYSCORE', 'LIMIT', 0, limit, 'WITHSCORES')
  end
end
return slots

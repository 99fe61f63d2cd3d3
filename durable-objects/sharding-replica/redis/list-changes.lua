#!lua flags=no-writes,allow-key-locking
-- Lists the records of slots that changed after a sequence, the earliest change first.
-- KEYS for each slot  stripe, live, dead, guarded, expiring
-- ARGV  how many members of each index to return at most; then for each slot its number and the sequence
-- Returns for each { mark, last sequence of the stripe, live, dead, guarded and expiring members }; members as member, sequence, …
local slots = {}
for i = 0, #KEYS / 5 - 1 do
  local slot, after = ARGV[2 * i + 2], '(' .. ARGV[2 * i + 3]
  slots[i + 1] = redis.call('HMGET', KEYS[5 * i + 1], slot, 'last')
  for index = 2, 5 do
    local key = KEYS[5 * i + index]
    slots[i + 1][index + 1] = redis.call('ZRANGE', key, after, '+inf', 'BYSCORE', 'LIMIT', 0, ARGV[1], 'WITHSCORES')
  end
end
return slots

#!lua flags=no-writes,allow-key-locking
-- Lists the indexes of partitions, one after the other, until there are enough members.
-- KEYS for each partition: partition, index
-- ARGV [1] limit  [2] from, in the first partition  [3] from, in the others  [4] to; as for ZRANGEBYLEX  [5…] epochs
-- Returns { 'listed', member… } | a refusal for each partition that was looked at
local replies, left, from = {}, tonumber(ARGV[1]), ARGV[2]
for i = 1, #KEYS, 2 do
  local promised = tonumber(redis.call('HGET', KEYS[i], 'epoch') or 0)
  if promised == 0 then replies[#replies + 1] = { 'absent' }
  elseif tonumber(ARGV[4 + (i + 1) / 2]) < promised then replies[#replies + 1] = { 'stale', promised }
  else
    local members = redis.call('ZRANGEBYLEX', KEYS[i + 1], from, ARGV[4], 'LIMIT', 0, left)
    left = left - #members
    replies[#replies + 1] = { 'listed', unpack(members) }
    if left == 0 then return replies end
  end
  from = ARGV[3]
end
return replies

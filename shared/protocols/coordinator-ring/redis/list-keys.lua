#!lua flags=no-writes,allow-key-locking
-- Lists the indexes of partitions in order, until there are enough members.
--
-- KEYS[1..]  per partition: partition, index
-- ARGV[1]    limit
-- ARGV[2]    lower bound in the first partition, as for ZRANGEBYLEX
-- ARGV[3]    lower bound in the others
-- ARGV[4]    upper bound
-- ARGV[5..]  per partition: epoch, min_epoch
--
-- Returns { 'listed', member, ... } or a rejection for each partition that it scanned.
-- Retry: safe, read-only.

local replies = {}
local left = tonumber(ARGV[1])
local from = ARGV[2]
for i = 1, #KEYS, 2 do
  local promised = tonumber(redis.call('HGET', KEYS[i], 'epoch') or 0)
  if promised == 0 or promised < tonumber(ARGV[i + 5]) then
    replies[#replies + 1] = { 'absent' }
  elseif tonumber(ARGV[i + 4]) < promised then
    replies[#replies + 1] = { 'stale', promised }
  else
    local members = redis.call('ZRANGEBYLEX', KEYS[i + 1], from, ARGV[4], 'LIMIT', 0, left)
    left = left - #members
    replies[#replies + 1] = { 'listed', unpack(members) }
    if left == 0 then
      return replies
    end
  end
  from = ARGV[3]
end
return replies

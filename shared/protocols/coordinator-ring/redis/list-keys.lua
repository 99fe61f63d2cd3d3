#!lua flags=no-writes,allow-key-locking
-- Lists the keys in several partitions' indexes, in order, up to a limit.
--
-- KEYS[1..]  per partition: its state (hash), the index of its keys (sorted set)
-- ARGV[1]    limit: maximum number of results
-- ARGV[2]    lower bound in the first partition, as for ZRANGEBYLEX
-- ARGV[3]    lower bound in the others
-- ARGV[4]    upper bound
-- ARGV[5..]  per partition: epoch, min_epoch
--
-- Returns { 'listed', member, ... } or a rejection for each partition that it scanned.
-- Retry: safe, read-only.

local limit = tonumber(ARGV[1])
local first_lower_bound = ARGV[2]
local lower_bound = ARGV[3]
local upper_bound = ARGV[4]

local replies = {}
local remaining = limit
local from = first_lower_bound
for i = 1, #KEYS, 2 do
  local promised = tonumber(redis.call('HGET', KEYS[i], 'epoch') or 0)
  local epoch, min_epoch = tonumber(ARGV[i + 4]), tonumber(ARGV[i + 5])
  if promised == 0 or promised < min_epoch then
    replies[#replies + 1] = { 'absent' }
  elseif epoch < promised then
    replies[#replies + 1] = { 'stale', promised }
  else
    local members = redis.call('ZRANGEBYLEX', KEYS[i + 1], from, upper_bound, 'LIMIT', 0, remaining)
    remaining = remaining - #members
    replies[#replies + 1] = { 'listed', unpack(members) }
    if remaining == 0 then
      return replies
    end
  end
  from = lower_bound
end
return replies

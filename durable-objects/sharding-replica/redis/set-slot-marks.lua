#!lua flags=allow-key-locking
-- Sets the marks of slots. A mark is only replaced by one with a higher epoch.
--
-- KEYS[1..]  stripes; they have no TTL and are never deleted
-- ARGV[1]    epoch
-- ARGV[2]    state
-- ARGV[3]    the states that it may replace (`absent` for a slot without a mark)
-- ARGV[4]    the sequence number that stripes with a new mark have reached
-- ARGV[5..]  per key: its slots
--
-- Returns the marks that it did not replace: slot, mark, slot, mark, ...
-- Retry: changes nothing.

local epoch = tonumber(ARGV[1])
local state = ARGV[2]
local reached = tonumber(ARGV[4])
local refused = {}
if state == 'fenced' then
  -- The next owner of the slots must not use an earlier time than this shard did.
  local time = redis.call('TIME')
  reached = 8 * (time[1] * 1000 + math.floor(time[2] / 1000))
end
for i, stripe in ipairs(KEYS) do
  local is_new = false
  for slot in string.gmatch(ARGV[i + 4], '%d+') do
    local mark = redis.call('HGET', stripe, slot) or '0 absent'
    local since, before = string.match(mark, '^(%d+) (%a+)$')
    if tonumber(since) < epoch and string.find(ARGV[3], before, 1, true) then
      redis.call('HSET', stripe, slot, ARGV[1] .. ' ' .. state)
      is_new = true
    elseif tonumber(since) ~= epoch or before ~= state then
      refused[#refused + 1] = slot
      refused[#refused + 1] = mark
    end
  end
  if is_new and reached > tonumber(redis.call('HGET', stripe, 'last') or 0) then
    redis.call('HSET', stripe, 'last', reached)
  end
end
return refused

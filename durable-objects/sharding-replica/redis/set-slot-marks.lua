#!lua flags=allow-key-locking
-- Sets the ownership marks of slots (slot-marks.ts). A mark is only replaced by one with a higher epoch.
--
-- KEYS[1..]  stripes (hashes) that hold the marks; they have no TTL and are never deleted
-- ARGV[1]    epoch of the new mark
-- ARGV[2]    state of the new mark
-- ARGV[3]    the states that the new mark may replace (`absent` for a slot without a mark)
-- ARGV[4]    minimum sequence number for stripes that get a new mark
-- ARGV[5..]  per stripe in KEYS: the slots to mark, each as `slot:since`. A mark with a lower epoch than `since` stays
--
-- Returns the marks that it did not replace: slot, mark, slot, mark, ...
-- Retry: changes nothing.
--
-- Needs from clock.lua: now_ms

local epoch_text = ARGV[1]
local state = ARGV[2]
local replaceable_states = ARGV[3]
local min_sequence = tonumber(ARGV[4])

local epoch = tonumber(epoch_text)
local rejected = {}
if state == 'fenced' then
  -- Sequence numbers encode time (8 per ms), and the slots' next owner must not use an earlier time than this shard.
  min_sequence = 8 * now_ms()
end
for i, stripe in ipairs(KEYS) do
  local is_changed = false
  for slot, since in string.gmatch(ARGV[i + 4], '(%d+):(%d+)') do
    local mark = redis.call('HGET', stripe, slot) or '0 absent'
    local old_epoch, old_state = string.match(mark, '^(%d+) (%a+)$')
    local is_outdated = tonumber(old_epoch) < tonumber(since)
    if tonumber(old_epoch) < epoch and not is_outdated and string.find(replaceable_states, old_state, 1, true) then
      redis.call('HSET', stripe, slot, epoch_text .. ' ' .. state)
      is_changed = true
    elseif tonumber(old_epoch) ~= epoch or old_state ~= state then
      rejected[#rejected + 1] = slot
      rejected[#rejected + 1] = mark
    end
  end
  if is_changed and min_sequence > tonumber(redis.call('HGET', stripe, 'last') or 0) then
    redis.call('HSET', stripe, 'last', min_sequence)
  end
end
return rejected

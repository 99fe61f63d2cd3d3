#!lua flags=no-writes,allow-key-locking
-- Fragment: orders messages by their position, which is a `time` and, within the same time, a `sequence`.
--
-- Defines: is_before, merge_sorted, stream_position

local function stream_position(id)
  local time, sequence = string.match(id, '^(%d+)%-(%d+)$')
  return { id = id, time = tonumber(time), sequence = tonumber(sequence) }
end

local function is_before(a, b)
  return a.time < b.time or a.time == b.time and a.sequence < b.sequence
end

-- Takes the first `count` positions out of sorted lists. If two are equal, the one from the earlier list comes first.
local function merge_sorted(lists, count)
  local merged = {}
  while #merged < count do
    local earliest = false
    for _, list in ipairs(lists) do
      if #list > 0 and (not earliest or is_before(list[1], earliest[1])) then
        earliest = list
      end
    end
    if not earliest then
      break
    end
    merged[#merged + 1] = table.remove(earliest, 1)
  end
  return merged
end

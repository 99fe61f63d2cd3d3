#!lua flags=allow-key-locking
-- Fragment: deletes expired messages without reading them.
--
-- Freeing memory blocks Redis too, and an exact XTRIM takes no limit. A large stream is therefore trimmed in growing
-- slices of time, until the script has freed its budget. Sizes are estimated from the first entry of each slice, so
-- a burst that follows much sparser or smaller messages can exceed the budget.
--
-- Needs from trim-floor.lua: is_before, parse_id
-- Defines: trim_expired

-- Freeing an entry takes about as long as freeing this many more bytes of payload.
local ENTRY_OVERHEAD_BYTES = 500
local FIRST_SLICE_MS = 50
local SLICE_GROWTH_MAX = 8
local trim_bytes_left = 24000000
local slices_left = 16

-- Deletes the entries before both cutoff_ms and `floor`, which may be nil. `first` is the stream's first entry. Returns
-- how many it deleted, and whether it left some for another call.
local function trim_expired(stream, first, length, cutoff_ms, floor)
  local end_id = string.format('%.0f-0', cutoff_ms)
  if floor and is_before(floor, end_id) then
    end_id = floor
  end
  local trimmed = 0
  local slice_ms = FIRST_SLICE_MS
  while first and is_before(first[1], end_id) do
    if trim_bytes_left <= 0 or slices_left == 0 then
      return trimmed, true
    end
    local entry_bytes = #first[2][2] + ENTRY_OVERHEAD_BYTES
    local slice_end_id = string.format('%.0f-0', parse_id(first[1]) + slice_ms)
    local is_last = (length - trimmed) * entry_bytes <= trim_bytes_left or not is_before(slice_end_id, end_id)
    local count = redis.call('XTRIM', stream, 'MINID', '=', is_last and end_id or slice_end_id)
    trimmed = trimmed + count
    trim_bytes_left = trim_bytes_left - count * entry_bytes
    if is_last then
      break
    end
    slices_left = slices_left - 1
    slice_ms = math.ceil(slice_ms * math.min(SLICE_GROWTH_MAX, trim_bytes_left / math.max(1, count * entry_bytes)))
    first = redis.call('XRANGE', stream, '-', '+', 'COUNT', 1)[1]
  end
  return trimmed, false
end

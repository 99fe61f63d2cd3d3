#!lua flags=allow-key-locking
-- Fragment: trims old messages that no group needs, for produce-append.lua.
--
-- trim returns whether there is now room for an append that would exceed the stream's maximum length by `excess`. If it
-- trimmed nothing, it also returns the time of the first entry.
--
-- Needs from trim-floor.lua: find_trim_floor, is_before, next_id, parse_id
-- Defines: trim

local function trim(stream, excess, now, retention_ms, trim_max)
  local needed = math.min(excess, tonumber(trim_max))
  local cutoff_ms = retention_ms > 0 and now - retention_ms or 0
  local first = redis.call('XRANGE', stream, '-', '+', 'COUNT', 1)[1]
  if not first or needed <= 0 and parse_id(first[1]) >= cutoff_ms then
    return needed <= 0, first and parse_id(first[1]) or now
  end
  local floor = find_trim_floor(stream)
  if floor and not is_before(first[1], floor) then
    return needed <= 0
  end
  local last = nil
  local oldest = redis.call('XRANGE', stream, '-', '+', 'COUNT', cutoff_ms > 0 and trim_max or needed)
  for i, entry in ipairs(oldest) do
    if i <= needed or parse_id(entry[1]) < cutoff_ms then
      last = next_id(entry[1])
    end
  end
  if floor and is_before(floor, last) then
    last = floor
  end
  return redis.call('XTRIM', stream, 'MINID', '=', last) >= needed
end

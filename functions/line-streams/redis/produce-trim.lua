#!lua flags=allow-key-locking
-- Fragment: trims old messages that no group needs, for produce-append.lua, which describes ARGV.
--
-- trim returns whether there is now room for an append that would exceed the stream's maximum length by `excess`. If it
-- trimmed nothing, it also returns the time of the first entry.
--
-- Needs from trim-floor.lua: behind, floor_of, is_before, numbers
-- Defines: trim

local function trim(stream, excess, now)
  local wanted = math.min(excess, tonumber(ARGV[9]))
  local cutoff = tonumber(ARGV[8]) > 0 and now - ARGV[8] or 0
  local first = redis.call('XRANGE', stream, '-', '+', 'COUNT', 1)[1]
  if not first or wanted <= 0 and numbers(first[1]) >= cutoff then
    return wanted <= 0, first and numbers(first[1]) or now
  end
  local floor = floor_of(stream)
  if floor and not is_before(first[1], floor) then
    return wanted <= 0
  end
  local last = nil
  local oldest = redis.call('XRANGE', stream, '-', '+', 'COUNT', cutoff > 0 and ARGV[9] or wanted)
  for i, entry in ipairs(oldest) do
    if i <= wanted or numbers(entry[1]) < cutoff then
      last = behind(entry[1])
    end
  end
  if floor and is_before(floor, last) then
    last = floor
  end
  return redis.call('XTRIM', stream, 'MINID', '=', last) >= wanted
end

#!lua flags=allow-key-locking
-- Fragment: trims old messages that no group needs, for produce-append.lua.
--
-- trim returns whether there is now room for an append that would exceed the stream's maximum length by `excess`, and
-- for how many ms the retention needs no further check.
--
-- Expired messages are left until the oldest is overdue by a tenth of the retention. They are then trimmed in batches,
-- unless the topic's maintenance has got to them first, so that few sends pay for it, even in cold isolates.
--
-- Needs from trim-floor.lua: find_trim_floor, is_before, next_id, parse_id
-- Defines: trim

local function trim(stream, excess, now, retention_ms, trim_max)
  local needed = math.min(excess, tonumber(trim_max))
  local cutoff_ms = retention_ms > 0 and now - retention_ms or 0
  local slack_ms = retention_ms / 10
  local oldest = redis.call('XRANGE', stream, '-', '+', 'COUNT', math.max(1, needed))
  local first = oldest[1]
  local due_in_ms = (first and parse_id(first[1]) or now) + slack_ms - cutoff_ms
  if not first or needed <= 0 and due_in_ms >= 0 then
    return needed <= 0, due_in_ms
  end
  local floor = find_trim_floor(stream)
  if floor and not is_before(first[1], floor) then
    return needed <= 0, slack_ms
  end
  if due_in_ms < 0 then
    oldest = redis.call('XRANGE', stream, '-', '+', 'COUNT', trim_max)
  end
  local last = nil
  for i, entry in ipairs(oldest) do
    if i <= needed or parse_id(entry[1]) < cutoff_ms then
      last = next_id(entry[1])
    end
  end
  if floor and is_before(floor, last) then
    last = floor
  end
  local trimmed = redis.call('XTRIM', stream, 'MINID', '=', last)
  return trimmed >= needed, trimmed < tonumber(trim_max) and slack_ms or 0
end

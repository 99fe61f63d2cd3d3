#!lua flags=allow-key-locking
-- Fragment: trims old messages that no group needs, for produce-append.lua.
--
-- trim makes room for `count` more messages in a stream of `length`. It returns for how many ms the retention needs no
-- further check, or nil and the names of the groups that leave no room. A stream that is far above limits.length_max,
-- because that was lowered, only has to shrink by as much as one call can trim.
--
-- Expired messages are left until the oldest is overdue by a tenth of the retention. They are then trimmed in batches,
-- unless the topic's maintenance has got to them first, so that few sends pay for it, even in cold isolates.
--
-- Needs from produce.lua: is_retired
-- Needs from scan.lua: scan
-- Needs from trim-floor.lua: find_trim_floor, names_at_floor, next_id, parse_id
-- Needs from trim-expired.lua: trim_expired
-- Defines: trim

local function trim(stream, length, count, now, limits)
  local needed = math.min(length + count - limits.length_max, limits.trim_max)
  local first, floor, groups
  if needed > 0 then
    floor, groups = find_trim_floor(stream, is_retired)
    local oldest = scan(stream, '-', floor and '(' .. floor or '+', needed, count)
    if oldest.last_id then
      redis.call('XTRIM', stream, 'MINID', '=', next_id(oldest.last_id))
    end
    if oldest.count < needed and not oldest.is_cut_short then
      return nil, names_at_floor(groups, floor)
    end
    first = oldest.first
  else
    first = redis.call('XRANGE', stream, '-', '+', 'COUNT', 1)[1]
  end
  local cutoff_ms = limits.retention_ms > 0 and now - limits.retention_ms or 0
  local slack_ms = limits.retention_ms / 10
  local due_in_ms = (first and parse_id(first[1]) or now) + slack_ms - cutoff_ms
  if due_in_ms >= 0 then
    return due_in_ms
  end
  if not groups then
    floor = find_trim_floor(stream, is_retired)
  end
  local _, has_more = trim_expired(stream, first, length, cutoff_ms, floor)
  return has_more and 0 or slack_ms
end

#!lua flags=allow-key-locking
-- Fragment: reads the level of a quota, for gcra-state.lua.
--
-- `periods` is `<extra_ttl_ms> <number of the first period> <start_ms> <start_ms> ...`, computed by the Worker around
-- its own time. Redis's clock decides which period is current. A quota's level does not drain, and its at_ms is the
-- number of its period, so each period starts once even if callers disagree about its start. When the clock steps back
-- across the start of a period, or the period's day moves later, the usage in that period still counts. That is why the
-- level outlives its period by QUOTA_MARGIN_MS plus extra_ttl_ms.
--
-- read_quota returns the level, the number of the period, the milliseconds until it ends, and how long the level
-- outlives it. It returns nothing if the clocks of Redis and the Worker are so far apart that the current period is not
-- listed.
--
-- Defines: read_quota

local QUOTA_MARGIN_MS = 3600000

local function read_quota(level, period, now, periods)
  local starts = {}
  for part in string.gmatch(periods, '%d+') do
    starts[#starts + 1] = tonumber(part)
  end
  local margin_ms = QUOTA_MARGIN_MS + table.remove(starts, 1)
  local first_period = table.remove(starts, 1)
  local i = 1
  while starts[i + 1] and now >= starts[i + 1] do
    i = i + 1
  end
  if now < starts[1] or not starts[i + 2] then
    return
  end
  local current = first_period + i - 1
  if period == current + 1 then
    return level, period, starts[i + 2] - now, margin_ms
  end
  return period < current and 0 or level, current, starts[i + 1] - now, margin_ms
end

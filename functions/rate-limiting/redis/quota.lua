#!lua flags=allow-key-locking
-- Fragment: reads the level of a quota, for gcra-state.lua.
--
-- `periods` is `<number of the first period> <start_ms> <start_ms> ...`, computed by the Worker around its own time.
-- Redis's clock decides which period is current. A quota's level does not drain, and its at_ms is the number of its
-- period, so each period starts once even if Workers disagree about its start. When the clock steps back across the
-- start of a period, the usage in that period still counts. That is why the level outlives its period by an hour.
--
-- read_quota returns the level, the number of the period and the milliseconds until it ends. It returns nothing if the
-- clocks of Redis and the Worker are so far apart that the current period is not listed.
--
-- Defines: read_quota

local function read_quota(level, period, now, periods)
  local starts = {}
  for part in string.gmatch(periods, '%d+') do
    starts[#starts + 1] = tonumber(part)
  end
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
    return level, period, starts[i + 2] - now
  end
  return period < current and 0 or level, current, starts[i + 1] - now
end

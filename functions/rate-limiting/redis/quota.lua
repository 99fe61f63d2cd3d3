#!lua flags=allow-key-locking
-- The part of gcra-state.lua for quotas, before it.
--
-- `periods` is `<number of the first period> <start_ms> <start_ms> …` as the Worker has them, around its own time. Which period it
-- is decides the clock of Redis. The level of a quota does not drain, and its at_ms is the number of its period. So each
-- period begins once, also if Workers disagree about its start.
-- When the clock steps back over the start of a period, what was used in that period still counts. So the level is kept for
-- an hour longer than the period.
--
-- Returns the level, the number of the period, and the milliseconds until it ends; or nothing when Redis and the Worker are so far
-- apart that the period is not among those given.
local function read_quota(level, period, now, periods)
  local starts = {}
  for part in string.gmatch(periods, '%d+') do starts[#starts + 1] = tonumber(part) end
  local first = table.remove(starts, 1)
  local i = 1
  while starts[i + 1] and now >= starts[i + 1] do i = i + 1 end
  if now < starts[1] or not starts[i + 2] then return end
  local current = first + i - 1
  if period == current + 1 then return level, period, starts[i + 2] - now end
  return period < current and 0 or level, current, starts[i + 1] - now
end

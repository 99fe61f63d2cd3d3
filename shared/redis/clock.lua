#!lua flags=no-writes,allow-key-locking
-- Fragment: Redis's clock. `withClock` prepends it to a script, which keeps its own flags.
--
-- Each call of now_ms runs TIME, which counts as a command, so call it at most once, and only where it is needed.
--
-- Defines: now_ms

local function now_ms()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end

#!lua flags=allow-key-locking
-- Fragment: turns a level from gcra-state.lua into the result of a check, and into the command that stores it.
--
-- Defines: storing, verdict, wait_ms

local function reset_ms(found)
  local last = found.holds[#found.holds]
  local drain = found.level > 0 and math.ceil(found.level / found.limit) + found.behind or 0
  return found.left or math.max(drain, last and last[3] - found.now or 0)
end

-- Returns the ms until a cost is allowed, or 0 if it is allowed now. It tries now and the end of each hold, each with
-- the time that the level needs to drain. A level has at most 1,000 holds.
local function wait_ms(found, cost, is_hold)
  local held, best = found.held, math.huge
  for i = 0, #found.holds do
    local hold = found.holds[i] or { 0, 0, found.now }
    held = held - hold[2]
    if (held == 0 or held + cost <= found.burst) and not (is_hold and #found.holds - i >= 1000) then
      local over = found.level + (held + cost - found.burst) * found.unit
      local drain = over > 0 and (found.left or math.ceil(over / found.limit) + found.behind) or 0
      best = math.min(best, math.max(hold[3] - found.now, drain))
    end
  end
  return best
end

-- The command that stores the level. It is kept while it counts, and at least for keep_ms_min.
local function storing(key, found, keep_ms_min)
  local text = string.format(
    '%.0f %.0f %.0f %.0f %.0f %.0f %.0f',
    found.level * (found.window / found.unit),
    found.at,
    found.revision,
    found.limit,
    found.window,
    found.burst,
    found.back
  )
  local parts = { text }
  for i, hold in ipairs(found.holds) do
    parts[i + 1] = string.format('%.0f %.0f %.0f', unpack(hold))
  end
  return {
    'SET',
    key,
    table.concat(parts, ' '),
    'PX',
    math.max(reset_ms(found), tonumber(keep_ms_min)) + (found.left and 3600000 or 0),
  }
end

-- Returns 1 if a check with this wait is allowed, then remaining, reset_ms, retry_ms.
local function verdict(found, wait)
  local remaining = math.max(0, found.burst - math.ceil(found.level / found.unit) - found.held)
  return wait == 0 and 1 or 0, remaining, reset_ms(found), wait
end

#!lua flags=allow-key-locking
-- Fragment: turns a level from gcra-state.lua into the result of a check, and into the command that stores it.
--
-- Defines: compute_wait_ms, decision, store_command

local function compute_reset_ms(state)
  local last = state.holds[#state.holds]
  local drain_ms = state.level > 0 and math.ceil(state.level / state.policy.limit) + state.behind_ms or 0
  return state.period_left_ms or math.max(drain_ms, last and last.until_ms - state.now or 0)
end

-- Returns the ms until a cost is allowed, or 0 if it is allowed now. It tries the current time and the expiry of each
-- hold, extends each until the level has drained enough, and takes the earliest. A level has at most 1,000 holds.
local function compute_wait_ms(state, cost, is_hold)
  local limit, burst = state.policy.limit, state.policy.burst
  local held, shortest_ms = state.held, math.huge
  -- A hold is a reservation. Without any, the loop runs once, and is the plain leaky bucket.
  for i = 0, #state.holds do
    local hold = state.holds[i] or { units = 0, until_ms = state.now }
    held = held - hold.units
    if (held == 0 or held + cost <= burst) and not (is_hold and #state.holds - i >= 1000) then
      -- By how much the cost would overflow the bucket. The caller waits until that much has drained.
      local excess = state.level + (held + cost - burst) * state.unit
      local drain_ms = excess > 0 and (state.period_left_ms or math.ceil(excess / limit) + state.behind_ms) or 0
      shortest_ms = math.min(shortest_ms, math.max(hold.until_ms - state.now, drain_ms))
    end
  end
  return shortest_ms
end

-- Returns the command that stores the level. The key expires once the usage has reset, but not before ttl_ms_min.
local function store_command(state, ttl_ms_min)
  local text = string.format(
    '%.0f %.0f %.0f %.0f %.0f %.0f %.0f',
    (state.level - state.elsewhere) * (state.policy.window_ms / state.unit),
    state.at_ms,
    state.policy.revision,
    state.policy.limit,
    state.policy.window_ms,
    state.policy.burst,
    state.back_ms
  )
  local parts = { text }
  for i, hold in ipairs(state.holds) do
    parts[i + 1] = string.format('%.0f %.0f %.0f', hold.id, hold.units, hold.until_ms)
  end
  return {
    'SET',
    state.key,
    table.concat(parts, ' '),
    'PX',
    math.max(compute_reset_ms(state), tonumber(ttl_ms_min)) + (state.margin_ms or 0),
  }
end

-- Returns four values: 1 if the check is allowed (wait_ms is 0), the remaining units, the ms until the reset, and the
-- wait.
local function decision(state, wait_ms)
  local remaining = math.max(0, state.policy.burst - math.ceil(state.level / state.unit) - state.held)
  return wait_ms == 0 and 1 or 0, remaining, compute_reset_ms(state), wait_ms
end

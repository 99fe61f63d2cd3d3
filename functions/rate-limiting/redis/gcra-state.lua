#!lua flags=allow-key-locking
-- Fragment: reads a caller's current usage of a policy, for gcra.lua and settle-gcra.lua.
--
-- Usage is a level, as in a leaky bucket. One unit raises it by window_ms, and each millisecond lowers it by limit, so
-- all numbers are integers below 2^53.
--
-- It is stored as `<level> <at_ms> <revision> <limit> <window_ms> <burst> <back_ms>`; a missing level means no usage.
-- Each hold appends ` <id> <units> <until_ms>`, earliest expiry first. Held units are reserved: they count as used and
-- do not drain.
--
-- Needs from quota.lua: read_quota
-- Defines: decode_policy, find_level

local function decode_policy(revision, since, limit, window_ms, burst, periods, alias_count)
  return {
    revision = tonumber(revision),
    since = tonumber(since), -- the revision at which the policy was created, or 0
    limit = tonumber(limit),
    window_ms = tonumber(window_ms),
    burst = tonumber(burst),
    periods = periods ~= '' and periods, -- only for a quota, see quota.lua
    alias_count = tonumber(alias_count), -- only for an inline policy, see find_level
  }
end

local function decode_level(text)
  local level, at_ms, revision, limit, window_ms, burst, back_ms, rest =
    string.match(text, '(%d+) (%d+) (%d+) (%d+) (%d+) (%d+) ?(%d*)(.*)')
  if not level then
    return nil
  end
  local holds = {}
  for id, units, until_ms in string.gmatch(rest, '(%d+) (%d+) (%d+)') do
    holds[#holds + 1] = { id = tonumber(id), units = tonumber(units), until_ms = tonumber(until_ms) }
  end
  return {
    level = tonumber(level .. '.0'), -- without a decimal point, gopher-lua parses only what fits in 64 bits
    at_ms = tonumber(at_ms),
    revision = tonumber(revision),
    limit = tonumber(limit),
    window_ms = tonumber(window_ms),
    burst = tonumber(burst),
    back_ms = back_ms ~= '' and tonumber(back_ms) or 0,
    holds = holds,
  }
end

-- Whether a level is that of another inline policy with this name, and so must be neither counted nor written: a quota
-- with another period, or an alias that drains at another rate. A generous policy would otherwise empty a strict one.
local function is_of_namesake(text, policy, is_alias)
  if not text or policy.alias_count == 0 then
    return false
  end
  local limit, window_ms = string.match(text, '%d+ %d+ %d+ (%d+) (%d+)')
  local has_other_window = tonumber(window_ms) ~= policy.window_ms
  if policy.periods then
    return window_ms and has_other_window
  end
  return is_alias and policy.revision > 0 and (has_other_window or tonumber(limit) ~= policy.limit)
end

local function add_active_holds(state, holds, ending_hold_id)
  for _, hold in ipairs(holds) do
    if hold.until_ms > state.now and hold.id == ending_hold_id then
      state.was_held = true
    elseif hold.until_ms > state.now then
      state.holds[#state.holds + 1] = hold
      state.held = state.held + hold.units
    end
  end
end

-- A quota does not drain, so it is computed in whole units. It is still stored as a multiple of window_ms, which can be
-- far above 2^53. Dividing and rounding recovers up to 2^51 units exactly.
local function count_current_period(state, stored)
  local units = stored and math.floor(stored.level / stored.window_ms + 0.5) or 0
  local period = stored and stored.at_ms or 0
  state.level, state.at_ms, state.period_left_ms, state.margin_ms =
    read_quota(units, period, state.now, state.policy.periods)
end

-- Lowers the level by what has drained since it was stored. If the clock has stepped back, nothing drains until it
-- reaches at_ms again, but for no longer than one window after a check first noticed.
local function drain(state, stored)
  local now = state.now
  local back_ms = stored.back_ms > 0 and math.min(stored.back_ms, now) or now
  local from_ms = stored.at_ms > now and math.min(stored.at_ms, back_ms + state.policy.window_ms) or stored.at_ms
  if now >= from_ms then
    state.level = math.max(0, stored.level - stored.limit * (now - from_ms))
  else
    state.level = stored.level
    state.at_ms = stored.at_ms
    state.back_ms = back_ms
    state.behind_ms = from_ms - now
  end
end

-- Preserves the usage, rounded up. Usage under a much larger plan can exceed what this one can represent.
local function convert_to_window(level, old_window_ms, policy)
  local level_max = math.max(9000000000000000, (policy.burst + policy.limit) * policy.window_ms)
  return math.min(level_max, math.ceil(level / old_window_ms * policy.window_ms))
end

-- Even a denied check must store a changed policy. A level drains at the rate stored in it, so retry_ms would be wrong,
-- and the list of limited keys takes each key's limit from its level.
local function is_outdated(stored, state)
  local policy = state.policy
  local has_other_drain = stored.window_ms ~= policy.window_ms or stored.back_ms ~= state.back_ms
  return stored.revision < policy.revision or stored.limit ~= policy.limit or not policy.periods and has_other_drain
end

local function unused_state(policy, now)
  return {
    policy = policy,
    now = now,
    level = 0,
    unit = policy.periods and 1 or policy.window_ms, -- how much one unit raises the level
    at_ms = now,
    back_ms = 0, -- while the clock is behind at_ms: when a check first noticed
    behind_ms = 0, -- how long until the level drains again
    holds = {},
    held = 0, -- the units of all holds
    elsewhere = 0, -- the part of the level that is stored under other keys
  }
end

-- Returns the usage at `now`, without the hold `ending_hold_id`. A caller must change nothing if the state has a
-- newer_policy, or if it has no level because the policy's periods do not include the current one.
local function read_level(text, now, policy, ending_hold_id)
  -- 1. Start from the stored level, unless it belongs to a deleted policy of the same name.
  local state = unused_state(policy, now)
  local stored = decode_level(text or '')
  if stored and stored.revision < policy.since then
    stored = nil
  end

  -- 2. Bring it up to date. A quota resets with each period, and any other level drains continuously.
  if policy.periods then
    count_current_period(state, stored)
  elseif stored then
    drain(state, stored)
    if stored.window_ms ~= policy.window_ms then
      state.level = convert_to_window(state.level, stored.window_ms, policy)
    end
  end

  -- 3. Add the reserved units, and note whether the level or the caller has the older policy.
  if stored then
    add_active_holds(state, stored.holds, ending_hold_id)
    state.is_outdated = is_outdated(stored, state)
    -- An inline policy always applies, unless the caller asks for the recorded one with revision 0.
    state.newer_policy = (policy.alias_count == 0 or policy.revision == 0)
      and stored.revision > policy.revision
      and { stored.revision, stored.limit, stored.window_ms, stored.burst }
  end
  return state
end

-- Like read_level, for the key at `first` and the policy's aliases, which follow it. Sets `key` to the one to write:
-- the one that has the ending hold, or else the most usage, or else the first. So a level stays where it is. If several
-- keys have usage, because an earlier release counted them separately, all of it counts, but only one is written.
local function find_level(keys, texts, first, now, policy, ending_hold_id)
  local found
  local total = 0
  for i = first, first + policy.alias_count do
    if (texts[i] or not found) and not is_of_namesake(texts[i], policy, i > first) then
      local state = read_level(texts[i], now, policy, ending_hold_id)
      if not state.level then
        return state
      end
      state.key = keys[i]
      state.usage = state.level + state.held * state.unit
      total = total + state.usage
      if not found or state.was_held or (state.usage > found.usage and not found.was_held) then
        found = state
      end
    end
  end
  found.elsewhere = total - found.usage
  found.level = found.level + found.elsewhere
  return found
end

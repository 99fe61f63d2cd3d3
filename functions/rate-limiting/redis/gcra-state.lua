#!lua flags=allow-key-locking
-- Fragment: reads a caller's current usage of a policy, for gcra.lua and settle-gcra.lua.
--
-- Usage is stored as a level, as in a leaky bucket: the string
-- `<level> <at_ms> <revision> <limit> <window_ms> <burst> <back_ms>`; a missing level means no usage. Each hold appends
-- ` <id> <units> <until_ms>`, earliest expiry first. Held units are reserved: they count as used and do not drain. The
-- hold with the id `ending_hold_id` is skipped. Earlier releases ignore holds.
--
-- `since` is the revision at which the policy was created, or 0. A level with a lower revision belongs to a deleted
-- policy of the same name and counts as missing.
--
-- `others` lists ` <limit> <window_ms> <burst> ` for every other policy that an app has declared under this name. A
-- level with those numbers belongs to that policy, which used this key before a deployment changed their order. It also
-- counts as missing.
--
-- One unit raises the level by window_ms, and each millisecond lowers it by limit, so all numbers are integers below
-- 2^53. When the policy's window_ms changes, the level is converted and rounded up, so usage is preserved. When the
-- clock steps back, nothing drains until it reaches at_ms again, but for no longer than one window after back_ms, the
-- time when a check first saw the clock behind. back_ms is 0 while the clock is not behind.
--
-- A quota does not drain, so it is computed in whole units: `unit` is 1 instead of window_ms. It is still stored as a
-- multiple of window_ms, which can be far above 2^53. Dividing and rounding recovers up to 2^51 units exactly.
--
-- `newer` is the newer policy that the level refers to: revision, limit, window_ms, burst. A caller must change nothing
-- if it is set, or if there is no level because `periods` does not include the current period (quota.lua).
--
-- Needs from quota.lua: read_quota
-- Defines: read_level

local function read_level(text, now, revision, since, limit, window_ms, burst, periods, others, ending_hold_id)
  local state =
    { revision = tonumber(revision), limit = tonumber(limit), window_ms = tonumber(window_ms), burst = tonumber(burst) }
  local stored = {}
  for part in string.gmatch(text or '', '%d+') do
    -- Without a decimal point, gopher-lua parses only what fits in 64 bits.
    stored[#stored + 1] = tonumber(part .. '.0')
  end
  if stored[1] and stored[3] < tonumber(since) then
    stored = {}
  end
  if stored[1] and string.find(others, string.format(' %.0f %.0f %.0f ', unpack(stored, 4, 6)), 1, true) then
    stored = {}
  end
  state.newer = stored[1] and stored[3] > state.revision and { unpack(stored, 3, 6) }
  state.is_outdated = stored[1] and stored[3] < state.revision
  state.now = now
  state.holds = {}
  state.held = 0
  for i = 8, #stored, 3 do
    if stored[i + 2] > now and stored[i] == tonumber(ending_hold_id or 0) then
      state.was_held = true
    elseif stored[i + 2] > now then
      state.holds[#state.holds + 1], state.held = { unpack(stored, i, i + 2) }, state.held + stored[i + 1]
    end
  end
  if periods ~= '' then
    local units = stored[1] and math.floor(stored[1] / stored[5] + 0.5) or 0
    state.level, state.at_ms, state.period_left_ms = read_quota(units, stored[2] or 0, now, periods)
    state.unit = 1
    -- The list of limited keys takes each key's limit from its level, so a changed limit must be stored.
    state.is_outdated = state.is_outdated or stored[1] and stored[4] ~= state.limit
    state.back_ms, state.behind_ms = 0, 0
    return state
  end
  local level = stored[1] or 0
  local at_ms = stored[2] or now
  local back_ms = stored[7] or 0
  if at_ms <= now then
    back_ms = 0
  elseif back_ms == 0 or back_ms > now then
    back_ms = now
  end
  local drain_from_ms = back_ms > 0 and math.min(at_ms, back_ms + state.window_ms) or at_ms
  if stored[1] and now >= drain_from_ms then
    level = math.max(0, level - stored[4] * (now - drain_from_ms))
    at_ms = now
    back_ms = 0
  end
  if stored[1] and stored[5] ~= state.window_ms then
    -- Usage under a much larger plan can exceed what this one can represent.
    local level_max = math.max(9000000000000000, (state.burst + state.limit) * state.window_ms)
    level = math.min(level_max, math.ceil(level / stored[5] * state.window_ms))
  end
  state.unit = state.window_ms
  state.level = level
  state.at_ms = at_ms
  state.back_ms = back_ms
  state.behind_ms = math.max(0, drain_from_ms - now)
  -- A level drains at the rate stored in it. So even a denied check must store a changed rate, or its retry_ms would be
  -- wrong.
  state.is_outdated = state.is_outdated
    or stored[1] and ((stored[7] or 0) ~= back_ms or stored[4] ~= state.limit or stored[5] ~= state.window_ms)
  return state
end

#!lua flags=allow-key-locking
-- Fragment: reads a caller's current usage of a policy, for gcra.lua and settle-gcra.lua.
--
-- A level is the string `<level> <at_ms> <revision> <limit> <window_ms> <burst> <back_ms>`; a missing level means no
-- usage. Each hold appends ` <id> <units> <until_ms>`, earliest expiry first. Held units are reserved: they count as
-- used and do not drain. The hold with the id `ends` is skipped. Earlier releases ignore holds.
--
-- `since` is the revision at which the policy was created, or 0. A level with a lower revision belongs to a deleted
-- policy of the same name and counts as missing.
--
-- `others` lists ` <limit> <window_ms> <burst> ` for every other policy that an app has declared under this name. A
-- level with those numbers belongs to that policy, which counted here before a deployment changed their order. It also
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

local function read_level(text, now, revision, since, limit, window, burst, periods, others, ends)
  local found =
    { revision = tonumber(revision), limit = tonumber(limit), window = tonumber(window), burst = tonumber(burst) }
  local kept = {}
  for part in string.gmatch(text or '', '%d+') do
    -- Without a decimal point, gopher-lua parses only what fits in 64 bits.
    kept[#kept + 1] = tonumber(part .. '.0')
  end
  if kept[1] and kept[3] < tonumber(since) then
    kept = {}
  end
  if kept[1] and string.find(others, string.format(' %.0f %.0f %.0f ', unpack(kept, 4, 6)), 1, true) then
    kept = {}
  end
  found.newer = kept[1] and kept[3] > found.revision and { unpack(kept, 3, 6) }
  found.is_outdated = kept[1] and kept[3] < found.revision
  found.now = now
  found.holds = {}
  found.held = 0
  for i = 8, #kept, 3 do
    if kept[i + 2] > now and kept[i] == tonumber(ends or 0) then
      found.was_held = true
    elseif kept[i + 2] > now then
      found.holds[#found.holds + 1], found.held = { unpack(kept, i, i + 2) }, found.held + kept[i + 1]
    end
  end
  if periods ~= '' then
    local units = kept[1] and math.floor(kept[1] / kept[5] + 0.5) or 0
    found.level, found.at, found.left = read_quota(units, kept[2] or 0, now, periods)
    found.unit = 1
    -- The list of limited keys reads a key's plan from its level.
    found.is_outdated = found.is_outdated or kept[1] and kept[4] ~= found.limit
    found.back, found.behind = 0, 0
    return found
  end
  local level = kept[1] or 0
  local at = kept[2] or now
  local back = kept[7] or 0
  if at <= now then
    back = 0
  elseif back == 0 or back > now then
    back = now
  end
  local from = back > 0 and math.min(at, back + found.window) or at
  if kept[1] and now >= from then
    level = math.max(0, level - kept[4] * (now - from))
    at = now
    back = 0
  end
  if kept[1] and kept[5] ~= found.window then
    -- Usage under a much larger plan can exceed what this one can represent.
    local level_max = math.max(9000000000000000, (found.burst + found.limit) * found.window)
    level = math.min(level_max, math.ceil(level / kept[5] * found.window))
  end
  found.unit = found.window
  found.level = level
  found.at = at
  found.back = back
  found.behind = math.max(0, from - now)
  -- A level drains at the rate stored in it. So even a denied check must store a changed rate, or its retry_ms would be
  -- wrong.
  found.is_outdated = found.is_outdated
    or kept[1] and ((kept[7] or 0) ~= back or kept[4] ~= found.limit or kept[5] ~= found.window)
  return found
end

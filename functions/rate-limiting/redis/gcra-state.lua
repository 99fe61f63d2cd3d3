#!lua flags=allow-key-locking
-- The first part of gcra.lua and settle-gcra.lua: what a caller has used of a policy, at this moment. Goes on where quota.lua ends.
--
-- A level is a string: `<level> <at_ms> <revision> <limit> <window_ms> <burst> <back_ms>`; absent: nothing is used.
-- Then comes ` <id> <units> <until_ms>` of each hold, the one that ends first at the front. Its units are reserved: they count as
-- used and do not drain. The hold with the id `ends` is left out. Earlier versions ignore the holds.
--
-- `since` is the revision with which the policy was created, or 0. A level with a lower one belongs to a deleted policy of the
-- same name, and counts as absent.
--
-- `others` has ` <limit> <window_ms> <burst> ` of each other policy that an app has made with this name. A level with such numbers is
-- not of this policy: the other one has counted here before a deployment changed their order. It counts as absent, too.
--
-- A unit raises the level by window_ms, and each millisecond lowers it by limit. So all numbers are integers below 2^53.
-- When window_ms of the policy changes, the level is converted and rounded up: what is used stays used.
-- When the clock steps back, nothing drains until it has reached at_ms again, but at most for one window since back_ms: when
-- a check first saw the clock behind. back_ms is 0 while the clock is not behind.
--
-- `newer` is the newer policy that the level names: revision, limit, window_ms, burst. Whoever finds one must do nothing, and
-- also whoever gets no level, because `periods` does not have the present one (quota.lua).
local function read_level(text, now, revision, since, limit, window, burst, periods, others, ends)
  local found = { revision = tonumber(revision), limit = tonumber(limit), window = tonumber(window), burst = tonumber(burst) }
  local kept = {}
  for part in string.gmatch(text or '', '%d+') do kept[#kept + 1] = tonumber(part) end
  if kept[1] and kept[3] < tonumber(since) then kept = {} end
  if kept[1] and string.find(others, ' ' .. table.concat(kept, ' ', 4, 6) .. ' ', 1, true) then kept = {} end
  found.newer = kept[1] and kept[3] > found.revision and { unpack(kept, 3, 6) }
  found.is_outdated = kept[1] and kept[3] < found.revision
  found.now, found.holds, found.held = now, {}, 0
  for i = 8, #kept, 3 do
    if kept[i + 2] > now and kept[i] == tonumber(ends or 0) then found.was_held = true
    elseif kept[i + 2] > now then
      found.holds[#found.holds + 1], found.held = { unpack(kept, i, i + 2) }, found.held + kept[i + 1]
    end
  end
  if periods ~= '' then
    found.level, found.at, found.left = read_quota(kept[1] or 0, kept[2] or 0, now, periods)
    found.back, found.behind = 0, 0
    return found
  end
  local level, at, back = kept[1] or 0, kept[2] or now, kept[7] or 0
  if at <= now then back = 0 elseif back == 0 or back > now then back = now end
  local from = back > 0 and math.min(at, back + found.window) or at
  if kept[1] and now >= from then level, at, back = math.max(0, level - kept[4] * (now - from)), now, 0 end
  if kept[1] and kept[5] ~= found.window then level = math.ceil(level / kept[5] * found.window) end
  found.level, found.at, found.back, found.behind = level, at, back, math.max(0, from - now)
  -- It drains at the rate that it names. So also a refused check stores another rate, or its retry_ms would be wrong.
  found.is_outdated = found.is_outdated or kept[1] and ((kept[7] or 0) ~= back or kept[4] ~= found.limit or kept[5] ~= found.window)
  return found
end

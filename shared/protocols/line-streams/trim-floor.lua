#!lua flags=allow-key-locking
-- Fragment: finds the messages that groups still need, for every script that trims.
--
-- Needs from scan.lua: list_groups
-- Defines: find_trim_floor, is_before, names_at_floor, next_id, parse_id

local function parse_id(id)
  local ms, sequence = string.match(id, '^(%d+)-(%d+)$')
  return tonumber(ms), tonumber(sequence)
end

local function is_before(id, other)
  local ms, sequence = parse_id(id)
  local other_ms, other_sequence = parse_id(other)
  return ms < other_ms or ms == other_ms and sequence < other_sequence
end

local function next_id(id)
  local ms, sequence = parse_id(id)
  return string.format('%.0f-%.0f', ms, sequence + 1)
end

-- Returns the lowest id that some group has not acknowledged yet, or nil if there are no groups. Also returns the
-- groups, each with its own `floor`. Those whose name satisfies `is_retired` do not count.
local function find_trim_floor(stream, is_retired)
  local floor
  local groups = {}
  for _, group in ipairs(list_groups(redis.call('XINFO', 'GROUPS', stream))) do
    if not is_retired(group.name) then
      groups[#groups + 1] = group
      group.floor = group.pending > 0 and redis.call('XPENDING', stream, group.name)[2]
        or next_id(group['last-delivered-id'])
      if not floor or is_before(group.floor, floor) then
        floor = group.floor
      end
    end
  end
  return floor, groups
end

local function names_at_floor(groups, floor)
  local names = {}
  for _, group in ipairs(groups) do
    if group.floor == floor then
      names[#names + 1] = group.name
    end
  end
  return names
end

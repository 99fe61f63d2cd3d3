#!lua flags=allow-key-locking
-- Fragment: finds the messages that groups still need, for every script that trims.
--
-- Defines: behind, floor_of, is_before, numbers

local function numbers(id)
  local ms, sequence = string.match(id, '^(%d+)-(%d+)$')
  return tonumber(ms), tonumber(sequence)
end

local function is_before(id, other)
  local ms, sequence = numbers(id)
  local other_ms, other_sequence = numbers(other)
  return ms < other_ms or ms == other_ms and sequence < other_sequence
end

local function behind(id)
  local ms, sequence = numbers(id)
  return string.format('%.0f-%.0f', ms, sequence + 1)
end

-- The first id that some group has not had acknowledged; nil without groups.
local function floor_of(stream)
  local floor
  for _, info in ipairs(redis.call('XINFO', 'GROUPS', stream)) do
    local of = {}
    for i = 1, #info, 2 do
      of[info[i]] = info[i + 1]
    end
    local first = of.pending > 0 and redis.call('XPENDING', stream, of.name)[2] or behind(of['last-delivered-id'])
    if not floor or is_before(first, floor) then
      floor = first
    end
  end
  return floor
end

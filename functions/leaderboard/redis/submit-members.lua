#!lua flags=allow-key-locking
-- Fragment of submit.lua: reads and stores members' scores and tiebreakers.
--
-- A place is a tiebreaker: a unique sequence number that orders equal scores. A member's element in a ranking is
-- `<place>:<member>`, and its record in `members` is `<score> <place> <ranking id>;...`, with one part per ranking. If
-- ties are ordered by member, the element is just the name, and there are no places or records.
--
-- No member can be named `\255`, which is not valid UTF-8. That field holds `<last place used> <revision>` in `members`
-- and `<revision>` in `metadata`.
--
-- Needs from submit-result.lua: on_rollback
-- Defines: INTEGER_MAX, REVISION_FIELD, format_integer, new_element, read_members, store_record

local INTEGER_MAX = 9007199254740991
local REVISION_FIELD = '\255'
local PLACES_PER_BLOCK = 1000

local function format_integer(number)
  return string.format('%.0f', number)
end

local function read_from_rankings(submit, names)
  local members = {}
  for _, ranking in ipairs(submit.rankings) do
    for n, score in ipairs(redis.call('ZMSCORE', ranking.key, unpack(names))) do
      local member = members[names[n]] or { name = names[n], scores = {}, elements = {} }
      if score then
        member.scores[ranking.id] = score + 0 -- gopher-lua's tonumber rejects 1e+15
        member.elements[ranking.id] = member.name
      end
      members[member.name] = member
    end
  end
  return members
end

-- The parts of a record for rankings that are neither updated nor retained are dropped.
local function read_from_records(submit, names, sequence)
  local is_updated = {}
  for _, ranking in ipairs(submit.rankings) do
    is_updated[ranking.id] = true
  end
  local records = redis.call('HMGET', submit.members_key, REVISION_FIELD, unpack(names))
  local last_place = string.match(table.remove(records, 1) or '0', '^%d+')
  local members = {}
  for n, name in ipairs(names) do
    local member = { name = name, scores = {}, elements = {}, record = records[n], retained_parts = '' }
    for part, score, place, id in string.gmatch(member.record or '', '((%S+) (%S+) ([^;]+);)') do
      if is_updated[id] then
        member.scores[id] = tonumber(score)
        member.elements[id] = place .. ':' .. name
      elseif string.find(submit.retained_ids, ' ' .. id .. ' ', 1, true) then
        member.retained_parts = member.retained_parts .. part
      end
    end
    members[name] = member
  end
  return members, { used = tonumber(last_place), reserved = tonumber(sequence or 0) }
end

-- Returns the submitted members by name, each with its scores and elements by ranking id. If the board has places, it
-- also returns the last one used and the last one reserved.
local function read_members(submit, sequence)
  local names = {}
  for n, submission in ipairs(submit.submissions) do
    names[n] = submission.member
  end
  if submit.tie == 'member' then
    return read_from_rankings(submit, names)
  end
  return read_from_records(submit, names, sequence)
end

-- Returns the element for a member's new score. Places are reserved in blocks, and the sequence key holds the last one
-- reserved. A stored sequence may end within a block, whose rest is then skipped.
local function new_element(submit, places, member)
  if submit.tie == 'member' then
    return member.name
  end
  local left = places.reserved - places.used
  if places.reserved % PLACES_PER_BLOCK ~= 0 or left <= 0 or left >= PLACES_PER_BLOCK then
    places.used = math.ceil(places.reserved / PLACES_PER_BLOCK) * PLACES_PER_BLOCK
    places.reserved = places.used + PLACES_PER_BLOCK
    redis.call('SET', submit.sequence_key, format_integer(places.reserved))
  end
  places.used = places.used + 1
  return string.format('%016.0f:', submit.tie == 'earliest' and places.used or INTEGER_MAX - places.used) .. member.name
end

local function store_record(submit, places, member)
  local record = member.retained_parts
  for _, ranking in ipairs(submit.rankings) do
    local place = string.match(member.elements[ranking.id], '^%d+')
    record = record .. format_integer(member.scores[ranking.id]) .. ' ' .. place .. ' ' .. ranking.id .. ';'
  end
  local key = submit.members_key
  redis.call('HSET', key, member.name, record, REVISION_FIELD, format_integer(places.used) .. ' ' .. submit.revision)
  on_rollback(submit, member.record and { 'HSET', key, member.name, member.record } or { 'HDEL', key, member.name })
  member.record = record
end

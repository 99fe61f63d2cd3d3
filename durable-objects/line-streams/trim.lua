#!lua flags=allow-key-locking
-- Trims old messages that no group needs, even in topics without writes. Producers trim in produce-trim.lua.
--
-- KEYS[1]    topic (hash): the topic's config and groups
-- KEYS[2..]  the stream of each partition
-- ARGV[1]    topic config as the caller read it
-- ARGV[2]    length_max, or 0
-- ARGV[3]    retention_ms, or 0
-- ARGV[4]    approximate maximum number of messages to trim for length_max
-- ARGV[5]    '1' to keep all messages while the topic has no group
--
-- Returns { 'trimmed', count, ms until the next message is too old or -1, whether any was too old, whether there is
--   more to trim, { group that may hold expired messages, ... }, { group that keeps a partition above length_max,
--   ... } }, or { 'stale', topic } without any change. Sets no TTL.
-- Retry: trims whatever is left.
--
-- Needs from trim-floor.lua: find_trim_floor, names_at_floor, next_id, parse_id
-- Needs from trim-expired.lua: trim_expired
-- Needs from scan.lua: count_unread, scan
-- Needs from clock.lua: now_ms

local topic_key = KEYS[1]
local cached_config = ARGV[1]
local length_max = tonumber(ARGV[2])
local retention_ms = tonumber(ARGV[3])
local trim_max = tonumber(ARGV[4])
local needs_group = ARGV[5] == '1'

local topic = {}
local fields = redis.call('HGETALL', topic_key)
for n = 1, #fields, 2 do
  topic[fields[n]] = fields[n + 1]
end
if topic.config ~= cached_config then
  return { 'stale', topic.config or false }
end
local now = retention_ms > 0 and now_ms() or 0
local cutoff_ms = now - retention_ms
local trimmed = 0
local next_ms = -1
local found_old = 0
local holders = {}
local length_holders = {}

local function is_retired(group)
  return topic['g ' .. group] == 'retired'
end

local function note_holders(stream, groups)
  for _, group in ipairs(groups) do
    if parse_id(group.floor) < cutoff_ms and (group.pending > 0 or count_unread(stream, group, 0) > 0) then
      holders[#holders + 1] = group.name
    end
  end
end

-- `expired` is the stream's first entry, if that is too old. Returns whether there is more to trim.
local function trim(stream, length, expired)
  local floor, groups = find_trim_floor(stream, is_retired)
  if needs_group and not floor then
    return false
  end
  if expired then
    note_holders(stream, groups)
    local count, has_more = trim_expired(stream, expired, length, cutoff_ms, floor)
    trimmed = trimmed + count
    length = length - count
    if has_more then
      return true
    end
  end
  if length_max == 0 or length <= length_max then
    return false
  end
  local oldest = scan(stream, '-', floor and '(' .. floor or '+', math.min(length - length_max, trim_max), 0)
  if oldest.last_id then
    trimmed = trimmed + redis.call('XTRIM', stream, 'MINID', '=', next_id(oldest.last_id))
  end
  local has_more = oldest.is_cut_short or trimmed >= trim_max
  if not has_more and length - oldest.count > length_max then
    for _, name in ipairs(names_at_floor(groups, floor)) do
      length_holders[#length_holders + 1] = name
    end
  end
  return has_more
end

for i = 2, #KEYS do
  local first = retention_ms > 0 and redis.call('XRANGE', KEYS[i], '-', '+', 'COUNT', 1)[1]
  local expires_in_ms = first and parse_id(first[1]) - cutoff_ms or math.huge
  local is_expired = expires_in_ms < 0
  local length = (is_expired or length_max > 0) and redis.call('XLEN', KEYS[i]) or 0
  if is_expired or length > length_max then
    found_old = 1
    if trim(KEYS[i], length, is_expired and first) then
      return { 'trimmed', trimmed, next_ms, found_old, 1, holders, length_holders }
    end
  elseif expires_in_ms < math.huge and (next_ms < 0 or expires_in_ms < next_ms) then
    next_ms = expires_in_ms
  end
end
return { 'trimmed', trimmed, next_ms, found_old, 0, holders, length_holders }

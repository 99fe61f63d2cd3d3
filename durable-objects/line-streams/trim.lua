#!lua flags=allow-key-locking
-- Trims old messages that no group needs, even in topics without writes. Producers trim in produce-trim.lua.
--
-- KEYS[1]    topic (hash): the topic's config and groups
-- KEYS[2..]  the stream of each partition
-- ARGV[1]    topic config as the caller read it
-- ARGV[2]    length_max, or 0
-- ARGV[3]    retention_ms, or 0
-- ARGV[4]    approximate maximum number of messages to trim
--
-- Returns { 'trimmed', count, ms until the next message is too old or -1, whether any was too old }, or
--   { 'stale', topic } without any change. Sets no TTL.
-- Retry: trims whatever is left.
--
-- Needs from trim-floor.lua: find_trim_floor, next_id, parse_id
-- Needs from clock.lua: now_ms

local topic_key = KEYS[1]
local cached_config = ARGV[1]
local length_max = tonumber(ARGV[2])
local retention_ms = tonumber(ARGV[3])
local trim_max = tonumber(ARGV[4])

local config = redis.call('HGET', topic_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local now = retention_ms > 0 and now_ms() or 0
local cutoff_ms = now - retention_ms
local trimmed = 0
local next_ms = -1
local found_old = 0

local function trim(stream, excess)
  local floor = find_trim_floor(stream)
  local last = nil
  for i, entry in ipairs(redis.call('XRANGE', stream, '-', floor and '(' .. floor or '+', 'COUNT', trim_max)) do
    if i <= excess or parse_id(entry[1]) < cutoff_ms then
      last = next_id(entry[1])
    end
  end
  return last and redis.call('XTRIM', stream, 'MINID', '=', last) or 0
end

for i = 2, #KEYS do
  local excess = length_max > 0 and redis.call('XLEN', KEYS[i]) - length_max or 0
  local first = retention_ms > 0 and redis.call('XRANGE', KEYS[i], '-', '+', 'COUNT', 1)[1]
  local expires_in_ms = first and parse_id(first[1]) - cutoff_ms or math.huge
  if trimmed < trim_max and (excess > 0 or expires_in_ms < 0) then
    trimmed = trimmed + trim(KEYS[i], excess)
    found_old = 1
  elseif expires_in_ms < math.huge and (next_ms < 0 or expires_in_ms < next_ms) then
    next_ms = math.max(0, expires_in_ms)
  end
end
return { 'trimmed', trimmed, next_ms, found_old }

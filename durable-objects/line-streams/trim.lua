#!lua flags=allow-key-locking
-- Trims old messages that no group needs, even in topics without writes. Producers trim in produce-trim.lua.
--
-- KEYS[1]    topic
-- KEYS[2..]  its streams
-- ARGV[1]    topic config as the caller read it
-- ARGV[2]    length_max, or 0
-- ARGV[3]    retention_ms, or 0
-- ARGV[4]    approximate maximum of messages to trim
--
-- Returns { 'trimmed', count, ms until the next message is too old or -1, whether any was too old }, or
--   { 'stale', topic } without any change. Sets no TTL.
-- Retry: trims whatever is left.
--
-- Needs from trim-floor.lua: behind, floor_of, numbers

local config = redis.call('HGET', KEYS[1], 'config')
if config ~= ARGV[1] then
  return { 'stale', config }
end
local length_max = tonumber(ARGV[2])
local retention = tonumber(ARGV[3])
local trim_max = tonumber(ARGV[4])
local time = retention > 0 and redis.call('TIME') or { 0, 0 }
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local cutoff = now - retention
local trimmed = 0
local next_ms = -1
local has_old = 0

local function trim(stream, excess)
  local floor = floor_of(stream)
  local last = nil
  for i, entry in ipairs(redis.call('XRANGE', stream, '-', floor and '(' .. floor or '+', 'COUNT', trim_max)) do
    if i <= excess or numbers(entry[1]) < cutoff then
      last = behind(entry[1])
    end
  end
  return last and redis.call('XTRIM', stream, 'MINID', '=', last) or 0
end

for i = 2, #KEYS do
  local excess = length_max > 0 and redis.call('XLEN', KEYS[i]) - length_max or 0
  local first = retention > 0 and redis.call('XRANGE', KEYS[i], '-', '+', 'COUNT', 1)[1]
  local too_old_ms = first and numbers(first[1]) - cutoff or math.huge
  if trimmed < trim_max and (excess > 0 or too_old_ms < 0) then
    trimmed = trimmed + trim(KEYS[i], excess)
    has_old = 1
  elseif too_old_ms < math.huge and (next_ms < 0 or too_old_ms < next_ms) then
    next_ms = math.max(0, too_old_ms)
  end
end
return { 'trimmed', trimmed, next_ms, has_old }

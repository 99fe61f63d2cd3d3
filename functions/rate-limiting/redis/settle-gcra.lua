#!lua flags=allow-key-locking
-- Adjusts a key's usage of a `gcra` policy or a quota.
--
-- KEYS[1]      see settle.lua
-- KEYS[2]      level
-- ARGV[1..4]   see settle.lua
-- ARGV[5]      keep_ms_min
-- ARGV[6..12]  revision, since, limit, window_ms, burst, periods of a quota or '', others
-- ARGV[13]     id of a hold to end, or 0
-- ARGV[14]     units, negative for a refund
--
-- Returns as settle.lua does. The answer is: units applied, limit, 1 if a check of cost 1 would be allowed, remaining,
--   reset_ms, retry_ms. Without any change, it can also return { 'stale', revision, limit, window_ms, burst } of the
--   newer policy that the level refers to, or { 'clock', now } if `periods` does not include the current period.
-- Retry: see settle.lua.
--
-- Needs from gcra-state.lua: read_level
-- Needs from gcra-decision.lua: storing, verdict, wait_ms
-- Needs from settle.lua: effective, finish, now, stored

local found = read_level(stored[2], now, unpack(ARGV, 6, 13))
if not found.level then
  return { 'clock', now }
end
if found.newer then
  return { 'stale', unpack(found.newer) }
end
local by = effective(ARGV[14] * found.unit, found.level, (found.burst + found.limit) * found.unit)
found.level = found.level + by
-- Rounded, because a unit may have come back in part.
local answer = { math.floor(by / found.unit + 0.5), found.limit, verdict(found, wait_ms(found, 1)) }
return finish(answer, (by ~= 0 or found.was_held) and { storing(KEYS[2], found, ARGV[5]) } or {})

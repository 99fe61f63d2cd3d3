#!lua flags=allow-key-locking
-- Settles what a key has used of a `gcra` policy or a quota. Goes on where gcra-decision.lua and settle.lua end.
--
-- KEYS[2] level
-- ARGV[5] keep_ms_min  [6..12] revision, since, limit, window_ms, burst, periods of a quota or '', others
--   [13] id of a hold that ends, or 0  [14] units: negative to give back
--
-- The answer is: units that took effect, limit, 1 if a check of cost 1 would pass, remaining, reset_ms, retry_ms.
-- Returns also, with nothing done, { 'stale', revision, limit, window_ms, burst } of the newer policy that the level names, or
-- { 'clock', now } when `periods` does not have the present one.
local found = read_level(stored[2], now, unpack(ARGV, 6, 13))
if not found.level then return { 'clock', now } end
if found.newer then return { 'stale', unpack(found.newer) } end
local by = effective(ARGV[14] * found.window, found.level, (found.burst + found.limit) * found.window)
found.level = found.level + by
-- Rounded, because a unit may have come back in part.
local answer = { math.floor(by / found.window + 0.5), found.limit, verdict(found, wait_ms(found, 1)) }
return finish(answer, (by ~= 0 or found.was_held) and { storing(KEYS[2], found, ARGV[5]) } or {})

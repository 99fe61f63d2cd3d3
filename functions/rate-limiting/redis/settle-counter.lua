#!lua flags=allow-key-locking
-- Adjusts a key's usage of a `fixed-window` or `sliding-window` policy.
--
-- KEYS[1]     see settle.lua
-- KEYS[2]     counter of this window (string): units used
-- KEYS[3]     counter of the previous window, for `sliding-window`
-- ARGV[1..4]  see settle.lua
-- ARGV[5]     limit
-- ARGV[6]     window_ms
-- ARGV[7]     the Worker's now_ms
-- ARGV[8]     units, negative for a refund
--
-- Returns as settle.lua does. The answer is: units applied, limit, now_ms, units used in this window, units used in the
--   previous one.
-- Retry: see settle.lua.
--
-- The check may have happened in the previous window. A refund that exceeds this window's usage therefore comes out of
-- the previous one, as far as that still counts.
--
-- Needs from settle.lua: effective, finish, stored

local limit, units = tonumber(ARGV[5]), tonumber(ARGV[8])
local used, before = tonumber(stored[2] or 0), tonumber(stored[3] or 0)
local by = effective(units, used, 2 * limit)
local earlier = effective(units - by, before, before)
local commands = {}
if stored[2] and by ~= 0 then
  commands[1] = { 'INCRBY', KEYS[2], by }
elseif by ~= 0 then
  commands[1] = { 'SET', KEYS[2], by, 'PX', KEYS[3] and ARGV[6] * 2 + 1000 or ARGV[6] }
end
if earlier ~= 0 then
  commands[#commands + 1] = { 'INCRBY', KEYS[3], earlier }
end
return finish({ by + earlier, limit, ARGV[7], used + by, before + earlier }, commands)

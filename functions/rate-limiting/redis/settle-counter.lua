#!lua flags=allow-key-locking
-- Adjusts a key's usage of a `fixed-window` or `sliding-window` policy.
--
-- KEYS[1]     operation (string): the result of this call, see settle.lua
-- KEYS[2]     counter of this window (string): units used
-- KEYS[3]     counter of the previous window, for `sliding-window`
-- ARGV[1..4]  see settle.lua
-- ARGV[5]     limit: units allowed per window
-- ARGV[6]     window_ms
-- ARGV[7]     the Worker's now_ms
-- ARGV[8]     units, negative for a refund
--
-- Returns a reply of settle.lua, whose result is: units applied, limit, now_ms, units used in this window, units used
--   in the previous one.
-- Retry: see settle.lua.
--
-- The check may have happened in the previous window. A refund that exceeds this window's usage therefore comes out of
-- the previous one, up to its usage.
--
-- Needs from settle.lua: clamp_units, finish, stored

local current_key = KEYS[2]
local previous_key = KEYS[3]
local limit = tonumber(ARGV[5])
local window_ms = ARGV[6]
local worker_now_ms = ARGV[7]
local units = tonumber(ARGV[8])

local used, used_before = tonumber(stored[2] or 0), tonumber(stored[3] or 0)
local applied = clamp_units(units, used, 2 * limit)
local applied_before = clamp_units(units - applied, used_before, used_before)
local commands = {}
if stored[2] and applied ~= 0 then
  commands[1] = { 'INCRBY', current_key, applied }
elseif applied ~= 0 then
  commands[1] = { 'SET', current_key, applied, 'PX', previous_key and window_ms * 2 + 1000 or window_ms }
end
if applied_before ~= 0 then
  commands[#commands + 1] = { 'INCRBY', previous_key, applied_before }
end
return finish(
  { applied + applied_before, limit, worker_now_ms, used + applied, used_before + applied_before },
  commands
)

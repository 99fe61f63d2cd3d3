#!lua flags=allow-key-locking
-- Adjusts a key's usage of a `gcra` policy or a quota.
--
-- KEYS[1]      operation (string): the result of this call, see settle.lua
-- KEYS[2..]    level (string) and its aliases: the caller's usage, see gcra-state.lua
-- ARGV[1..4]   see settle.lua
-- ARGV[5]      ttl_ms_min: minimum TTL of a stored level
-- ARGV[6..12]  revision, since, limit, window_ms, burst, periods of a quota or '', alias_count
-- ARGV[13]     id of a hold to end, or 0
-- ARGV[14]     units, negative for a refund
--
-- Returns a reply of settle.lua, whose result is: units applied, limit, 1 if a check of cost 1 would be allowed,
--   remaining, reset_ms, retry_ms. Without any change, it can also return
--   { 'stale', revision, limit, window_ms, burst } of the newer policy that the level refers to, or { 'clock', now } if
--   `periods` does not include the current period.
-- Retry: see settle.lua.
--
-- Needs from gcra-state.lua: decode_policy, find_level
-- Needs from gcra-decision.lua: compute_wait_ms, decision, store_command
-- Needs from settle.lua: clamp_units, finish, now, stored

local ttl_ms_min = ARGV[5]
local policy = decode_policy(unpack(ARGV, 6, 12))
local hold_id = tonumber(ARGV[13])
local units = ARGV[14]

local state = find_level(KEYS, stored, 2, now, policy, hold_id)
if not state.level then
  return { 'clock', now }
end
if state.newer_policy then
  return { 'stale', unpack(state.newer_policy) }
end
local level_max = (policy.burst + policy.limit) * state.unit
local applied = clamp_units(units * state.unit, state.level - state.elsewhere, level_max - state.elsewhere)
state.level = state.level + applied
-- Rounded, because a refund may cover a fraction of a unit.
local result = { math.floor(applied / state.unit + 0.5), policy.limit, decision(state, compute_wait_ms(state, 1)) }
return finish(result, (applied ~= 0 or state.was_held) and { store_command(state, ttl_ms_min) } or {})

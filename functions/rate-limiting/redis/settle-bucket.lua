#!lua flags=allow-key-locking
-- Settles what a key has used of a token bucket. Goes on where bucket-state.lua and settle.lua end.
--
-- KEYS[2] bucket
-- ARGV[5] limit  [6] window_ms  [7] burst  [8] now_ms of the Worker  [9] units: negative to give back
--
-- The answer is: units that took effect, limit, now_ms, tokens, refilled_at_ms. A key that owes has less than 0 tokens.
local limit, window, burst, now_ms = tonumber(ARGV[5]), tonumber(ARGV[6]), tonumber(ARGV[7]), tonumber(ARGV[8])
local tokens, refilled_at = read_bucket(KEYS[2], limit, window, burst, now_ms)
local by = effective(tonumber(ARGV[9]), burst - tokens, burst + limit)
tokens = tokens - by
local commands = by ~= 0 and storing(KEYS[2], tokens, refilled_at, limit, window, burst) or {}
return finish({ by, limit, now_ms, tokens, refilled_at }, commands)

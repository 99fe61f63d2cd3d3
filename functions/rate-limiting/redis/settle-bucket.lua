#!lua flags=allow-key-locking
-- Adjusts a key's usage of a token bucket.
--
-- KEYS[1]     see settle.lua
-- KEYS[2]     bucket
-- ARGV[1..4]  see settle.lua
-- ARGV[5]     limit
-- ARGV[6]     window_ms
-- ARGV[7]     burst
-- ARGV[8]     the Worker's now_ms
-- ARGV[9]     units, negative for a refund
-- ARGV[10]    base, see bucket-state.lua
--
-- Returns as settle.lua does. The answer is: units applied, limit, now_ms, tokens, refilled_at_ms. A key in debt has
--   fewer than 0 tokens.
-- Retry: see settle.lua.
--
-- Needs from bucket-state.lua: read_bucket, storing
-- Needs from settle.lua: effective, finish

local limit = tonumber(ARGV[5])
local window = tonumber(ARGV[6])
local burst = tonumber(ARGV[7])
local now_ms = tonumber(ARGV[8])
local base = tonumber(ARGV[10])
local tokens, refilled_at = read_bucket(KEYS[2], limit, window, burst, now_ms, base)
local by = effective(tonumber(ARGV[9]), burst - tokens, burst + limit)
tokens = tokens - by
local commands = by ~= 0 and storing(KEYS[2], tokens, refilled_at, limit, window, burst, base) or {}
return finish({ by, limit, now_ms, tokens, refilled_at }, commands)

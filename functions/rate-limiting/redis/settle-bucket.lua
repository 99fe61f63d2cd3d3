#!lua flags=allow-key-locking
-- Adjusts a key's usage of a token bucket.
--
-- KEYS[1]     operation (string): the result of this call, see settle.lua
-- KEYS[2]     bucket (hash): the caller's tokens, see bucket-state.lua
-- ARGV[1..4]  see settle.lua
-- ARGV[5]     limit: units allowed per window
-- ARGV[6]     window_ms
-- ARGV[7]     burst: the bucket's capacity
-- ARGV[8]     the Worker's now_ms
-- ARGV[9]     units, negative for a refund
-- ARGV[10]    base: offset of the stored token count, see bucket-state.lua
--
-- Returns a reply of settle.lua, whose result is: units applied, limit, now_ms, tokens, refilled_at_ms. A key in debt
--   has a negative number of tokens.
-- Retry: see settle.lua.
--
-- Needs from bucket-state.lua: read_bucket, store_commands
-- Needs from settle.lua: clamp_units, finish

local bucket_key = KEYS[2]
local limit = tonumber(ARGV[5])
local window_ms = tonumber(ARGV[6])
local burst = tonumber(ARGV[7])
local worker_now_ms = tonumber(ARGV[8])
local units = tonumber(ARGV[9])
local base = tonumber(ARGV[10])

local tokens, refilled_at = read_bucket(bucket_key, limit, window_ms, burst, worker_now_ms, base)
local applied = clamp_units(units, burst - tokens, burst + limit)
tokens = tokens - applied
local commands = applied ~= 0 and store_commands(bucket_key, tokens, refilled_at, limit, window_ms, burst, base) or {}
return finish({ applied, limit, worker_now_ms, tokens, refilled_at }, commands)

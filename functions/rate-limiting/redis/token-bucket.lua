#!lua flags=allow-key-locking
-- Judges a check by a token bucket. Charges it if it passes. Goes on where bucket-state.lua ends.
--
-- KEYS[1] bucket
-- ARGV[1] limit: how many tokens come back when a window ends  [2] window_ms  [3] burst  [4] now_ms  [5] cost
-- ARGV[6] 1 to charge what passes, 0 to look
--
-- Returns { 1 if it passes, tokens, refilled_at_ms }
--
-- A repeat charges again, so a check is sent only once.
local limit, window, burst, now, cost = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4]), tonumber(ARGV[5])
local tokens, refilled_at = read_bucket(KEYS[1], limit, window, burst, now)
if tokens < cost then return { 0, tokens, refilled_at } end
if ARGV[6] == '1' then
  tokens = tokens - cost
  for _, command in ipairs(storing(KEYS[1], tokens, refilled_at, limit, window, burst)) do redis.call(unpack(command)) end
end
return { 1, tokens, refilled_at }

#!lua flags=allow-key-locking
-- Makes a node without data a candidate for a vote.
-- KEYS[1] candidate  [2] mark of any stripe
-- ARGV[1] nonce
-- Returns the candidate, which is the nonce and the time; false when the node has its data.
-- A repeat makes another candidate.
if redis.call('EXISTS', KEYS[2]) == 1 then return false end
local time = redis.call('TIME')
local candidate = ARGV[1] .. ' ' .. time[1] .. ' ' .. time[2]
redis.call('SET', KEYS[1], candidate)
return candidate

#!lua flags=allow-key-locking
-- Makes an empty node a candidate to become a voter.
--
-- KEYS[1]  candidate
-- KEYS[2]  mark of any stripe
-- ARGV[1]  nonce
--
-- Returns the candidate, which is the nonce and the time, or false if the node has its data.
-- Retry: creates a new candidate.

if redis.call('EXISTS', KEYS[2]) == 1 then
  return false
end
local time = redis.call('TIME')
local candidate = ARGV[1] .. ' ' .. time[1] .. ' ' .. time[2]
redis.call('SET', KEYS[1], candidate)
return candidate

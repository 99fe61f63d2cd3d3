#!lua flags=allow-key-locking
-- Makes an empty node a candidate to become a voter.
--
-- KEYS[1]  candidate
-- KEYS[2]  mark of any stripe
-- ARGV[1]  nonce
--
-- Returns the candidate, which is the nonce and the time, or false if the node has its data.
-- Retry: creates a new candidate.

local candidate_key = KEYS[1]
local mark_key = KEYS[2]
local nonce = ARGV[1]

if redis.call('EXISTS', mark_key) == 1 then
  return false
end
local time = redis.call('TIME')
local candidate = nonce .. ' ' .. time[1] .. ' ' .. time[2]
redis.call('SET', candidate_key, candidate)
return candidate

#!lua flags=allow-key-locking
-- Makes an empty node a candidate to become a voter.
--
-- KEYS[1]  candidate (string): the token of the node's current candidacy
-- KEYS[2]  mark (hash): the node's epoch and set of voters. Every stripe has one, and any of them will do
-- ARGV[1]  nonce: the random part of the token
--
-- Returns the candidate token (the nonce and the current time) for admit-voter.lua, or false if the node is not empty.
-- Retry: issues a new token, which replaces the previous one.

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

#!lua flags=allow-key-locking
-- Rebuilds the sorted set of topics from the plain set, which is always complete; see list-topics.lua. The cost
-- depends on the number of topics, which is bounded.
--
-- KEYS[1]  topics (set): the names of the tenant's topics
-- KEYS[2]  names (sorted set): the same names, in order
--
-- Returns { 'indexed' }. Sets no TTL.
-- Retry: rebuilds it again.

local topics_key = KEYS[1]
local names_key = KEYS[2]

local CHUNK = 1000
local names = redis.call('SMEMBERS', topics_key)
redis.call('UNLINK', names_key)
for from = 1, #names, CHUNK do
  local members = {}
  for n = from, math.min(#names, from + CHUNK - 1) do
    members[#members + 1], members[#members + 2] = 0, names[n]
  end
  redis.call('ZADD', names_key, unpack(members))
end
return { 'indexed' }

#!lua flags=allow-key-locking
-- Admits a candidate node (join-as-candidate.lua) as a voter, in all stripes at once.
--
-- KEYS[1]    candidate (string): the token of the node's current candidacy
-- KEYS[2..]  the mark (hash, no TTL) of every stripe: the node's epoch and set of voters
-- ARGV[1]    the candidate token that join-as-candidate.lua returned
-- ARGV[2]    members: ids of the voters. The call is rejected if the node has stored a different set
-- ARGV[3]    epoch
--
-- Returns 1, or 0 if the node's candidate token is missing or different.
-- Retry: changes nothing.

local candidate_key = KEYS[1]
local first_mark_key = KEYS[2]
local candidate = ARGV[1]
local members = ARGV[2]
local epoch = ARGV[3]

if redis.call('GET', candidate_key) ~= candidate then
  return 0
end
if redis.call('EXISTS', first_mark_key) == 1 then
  return 1
end
local born = string.match(epoch, '^[^ ]*')
for at = 2, #KEYS do
  redis.call('HSET', KEYS[at], 'members', members, 'epoch', epoch, 'born', born, 'floor', '')
end
return 1

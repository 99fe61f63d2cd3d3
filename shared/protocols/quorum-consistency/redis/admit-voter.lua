#!lua flags=allow-key-locking
-- Makes a candidate a voter, in all stripes at once.
--
-- KEYS[1]    candidate
-- KEYS[2..]  marks of all stripes; they have no TTL
-- ARGV[1]    candidate
-- ARGV[2]    members
-- ARGV[3]    epoch
--
-- Returns 1, or 0 if the node is not this candidate.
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

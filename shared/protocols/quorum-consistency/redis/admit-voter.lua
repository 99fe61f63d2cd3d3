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

if redis.call('GET', KEYS[1]) ~= ARGV[1] then
  return 0
end
if redis.call('EXISTS', KEYS[2]) == 1 then
  return 1
end
local born = string.match(ARGV[3], '^[^ ]*')
for at = 2, #KEYS do
  redis.call('HSET', KEYS[at], 'members', ARGV[2], 'epoch', ARGV[3], 'born', born, 'floor', '')
end
return 1

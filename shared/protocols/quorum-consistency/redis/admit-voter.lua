#!lua flags=allow-key-locking
-- Gives a candidate its vote, in all stripes at once.
-- KEYS[1] candidate  [2..] marks of all stripes
-- ARGV[1] candidate  [2] members  [3] epoch
-- Returns 1, or 0 when the node is not this candidate. A repeat changes nothing. Marks have no TTL.
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
if redis.call('EXISTS', KEYS[2]) == 1 then return 1 end
local born = string.match(ARGV[3], '^[^ ]*')
for at = 2, #KEYS do
  redis.call('HSET', KEYS[at], 'members', ARGV[2], 'epoch', ARGV[3], 'born', born, 'floor', '')
end
return 1

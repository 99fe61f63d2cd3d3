#!lua flags=no-writes,allow-key-locking
-- Reads a page of the tenant's topics, by name. The cost depends on the limit, not on the number of topics.
--
-- KEYS[1]  topics (set): the tenant's topics
-- KEYS[2]  names (sorted set): the same names, all with the same score
-- ARGV[1]  lower bound, as for ZRANGEBYLEX
-- ARGV[2]  upper bound
-- ARGV[3]  limit
--
-- Returns { 'names', { name, ... } }, or { 'outdated' } if the two sets differ, because an earlier release writes only
--   the plain set.
-- Retry: safe, read-only.

if redis.call('SCARD', KEYS[1]) ~= redis.call('ZCARD', KEYS[2]) then
  return { 'outdated' }
end
local names = redis.call('ZRANGEBYLEX', KEYS[2], ARGV[1], ARGV[2], 'LIMIT', 0, ARGV[3])
for _, is_topic in ipairs(#names > 0 and redis.call('SMISMEMBER', KEYS[1], unpack(names)) or {}) do
  if is_topic == 0 then
    return { 'outdated' }
  end
end
return { 'names', names }

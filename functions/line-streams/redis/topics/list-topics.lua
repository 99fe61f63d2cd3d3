#!lua flags=no-writes,allow-key-locking
-- Reads a page of the tenant's topics, by name. The cost depends on the limit, not on the number of topics.
--
-- KEYS[1]  topics (set): the tenant's topics
-- KEYS[2]  names (sorted set): the same names, all with the same score
-- ARGV[1]  lower bound, as for ZRANGEBYLEX
-- ARGV[2]  upper bound
-- ARGV[3]  limit: maximum number of results
--
-- Returns { 'names', { name, ... } }, or { 'outdated' } if the two sets differ, as when topics were stored in the plain
--   set alone.
-- Retry: safe, read-only.

local topics_key = KEYS[1]
local names_key = KEYS[2]
local lower_bound = ARGV[1]
local upper_bound = ARGV[2]
local limit = ARGV[3]

if redis.call('SCARD', topics_key) ~= redis.call('ZCARD', names_key) then
  return { 'outdated' }
end
local names = redis.call('ZRANGEBYLEX', names_key, lower_bound, upper_bound, 'LIMIT', 0, limit)
for _, is_topic in ipairs(#names > 0 and redis.call('SMISMEMBER', topics_key, unpack(names)) or {}) do
  if is_topic == 0 then
    return { 'outdated' }
  end
end
return { 'names', names }

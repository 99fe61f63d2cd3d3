#!lua flags=no-writes,allow-key-locking
-- Reads one policy or all of them, with the revisions of their definitions.
--
-- KEYS[1]  policies (hash): the policies by name
-- KEYS[2]  defined (hash): the revision of each policy's definition, see put-policy.lua
-- ARGV[1]  name, or '' for all
--
-- Returns { name, policy, revision of its definition or 0, ... }.
-- Retry: safe, read-only.

local policies_key = KEYS[1]
local defined_key = KEYS[2]
local name = ARGV[1]

if name ~= '' then
  local policy = redis.call('HGET', policies_key, name)
  return policy and { name, policy, redis.call('HGET', defined_key, name) or '0' } or {}
end
local policies = redis.call('HGETALL', policies_key)
local flat = redis.call('HGETALL', defined_key)
local defined = {}
local reply = {}
for i = 1, #flat, 2 do
  defined[flat[i]] = flat[i + 1]
end
for i = 1, #policies, 2 do
  for _, value in ipairs({ policies[i], policies[i + 1], defined[policies[i]] or '0' }) do
    reply[#reply + 1] = value
  end
end
return reply

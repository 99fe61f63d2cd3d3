#!lua flags=no-writes,allow-key-locking
-- Reads one policy or all of them, with the revisions of their definitions.
--
-- KEYS[1]  policies
-- KEYS[2]  defined, see put-policy.lua
-- ARGV[1]  name, or '' for all
--
-- Returns { name, policy, revision of its definition or 0, ... }.
-- Retry: safe, read-only.

if ARGV[1] ~= '' then
  local policy = redis.call('HGET', KEYS[1], ARGV[1])
  return policy and { ARGV[1], policy, redis.call('HGET', KEYS[2], ARGV[1]) or '0' } or {}
end
local policies = redis.call('HGETALL', KEYS[1])
local flat = redis.call('HGETALL', KEYS[2])
local defined = {}
local out = {}
for i = 1, #flat, 2 do
  defined[flat[i]] = flat[i + 1]
end
for i = 1, #policies, 2 do
  for _, value in ipairs({ policies[i], policies[i + 1], defined[policies[i]] or '0' }) do
    out[#out + 1] = value
  end
end
return out

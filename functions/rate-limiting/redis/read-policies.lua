#!lua flags=no-writes,allow-key-locking
-- Reads one policy or all of them, with the revisions of their definitions.
--
-- KEYS[1]  policies (hash): the policies by name
-- KEYS[2]  defined (hash): the revision of each policy's definition, see put-policy.lua
-- ARGV[1]  name, or '' for all
--
-- Returns { name, policy, revision of its definition or 0, the definition that was declared last or '', ... }.
-- Retry: safe, read-only.

local policies_key = KEYS[1]
local defined_key = KEYS[2]
local name = ARGV[1]

local reply = {}
local function add(policy_name, policy, revision, declared)
  revision = revision or '0'
  local definition = string.match(declared or '', '^' .. revision .. ' (.*)$')
  for _, value in ipairs({ policy_name, policy, revision, definition or '' }) do
    reply[#reply + 1] = value
  end
end

if name ~= '' then
  local policy = redis.call('HGET', policies_key, name)
  if policy then
    add(name, policy, unpack(redis.call('HMGET', defined_key, name, name .. ' declared')))
  end
  return reply
end
local policies = redis.call('HGETALL', policies_key)
local flat = redis.call('HGETALL', defined_key)
local defined = {}
for i = 1, #flat, 2 do
  defined[flat[i]] = flat[i + 1]
end
for i = 1, #policies, 2 do
  add(policies[i], policies[i + 1], defined[policies[i]], defined[policies[i] .. ' declared'])
end
return reply

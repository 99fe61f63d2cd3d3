#!lua flags=allow-key-locking
-- Creates a topic or updates its limits. Its partition count never changes.
--
-- KEYS[1]     operation (string): the result of this call
-- KEYS[2]     topics (set, no TTL): the tenant's topics
-- KEYS[3]     names (sorted set, no TTL): the same names, for list-topics.lua
-- KEYS[4..5]  delayed, messages; see ../delayed/append-due.lua. An earlier release leaves them behind when it deletes a
--             topic
-- KEYS[6]     topic (hash, no TTL): `config`, and `g <group>` for each group
-- KEYS[7..]   marks (hashes, no TTL), one per partition: a copy of `config` for producers. The first also has `defined`
-- ARGV[1]     topic name
-- ARGV[2]     revision, chosen by the caller
-- ARGV[3]     partitions
-- ARGV[4]     limits
-- ARGV[5]     expires_at_ms
-- ARGV[6]     answer_until_ms
-- ARGV[7]     topics_max
-- ARGV[8]     'keep' to leave an existing topic unchanged; 'limits' if its partitions may differ while no limit changes
-- ARGV[9]     revision of the definition, or 0: then the stored one is not compared, and stays
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs' | 'same_revision', revision of its definition or 0,
--   config } or { 'too_many' }; or, without any change, { 'expired', now }.
-- Retry: returns the stored result, so a late duplicate does not undo a later change.

local known = redis.call('GET', KEYS[1])
if known then
  return { string.match(known, '^(%S+) (%d+) (.*)$') }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[5]) then
  return { 'expired', now }
end

local config = redis.call('HGET', KEYS[6], 'config')
local defined = config and redis.call('HGET', KEYS[7], 'defined') or '0'
local wanted = tonumber(ARGV[9])
local is_newer = wanted > tonumber(defined)
local answer = 'unchanged'
if config then
  local head, partitions, limits = string.match(config, '^(1 %S+ %S+) (%S+) (.*)$')
  if ARGV[8] == 'keep' or wanted > 0 and wanted < tonumber(defined) then
    answer = 'unchanged'
  elseif partitions ~= ARGV[3] and (ARGV[8] ~= 'limits' or limits ~= ARGV[4]) then
    answer = 'differs'
  elseif limits ~= ARGV[4] and wanted > 0 and not is_newer then
    answer = 'same_revision'
  elseif limits ~= ARGV[4] then
    answer, config = 'changed', table.concat({ head, partitions, ARGV[4] }, ' ')
  end
elseif redis.call('SCARD', KEYS[2]) >= tonumber(ARGV[7]) then
  return { 'too_many', '' }
else
  answer, config = 'created', table.concat({ '1', ARGV[2], string.format('%.0f', now), ARGV[3], ARGV[4] }, ' ')
end
if answer == 'created' then
  redis.call('UNLINK', KEYS[4], KEYS[5])
end
-- The topic is written after its marks, so if a full store rejects one of them, the next call finishes the job.
if answer == 'created' or answer == 'changed' then
  for i = #KEYS, 6, -1 do
    redis.call('HSET', KEYS[i], 'config', config)
  end
end
if answer == 'created' then
  redis.pcall('SADD', KEYS[2], ARGV[1])
  redis.pcall('ZADD', KEYS[3], 0, ARGV[1])
end
-- After the limits: with the revision stored and the limits not, a retry would be rejected.
if is_newer and answer ~= 'differs' then
  redis.call('HSET', KEYS[7], 'defined', ARGV[9])
  defined = ARGV[9]
end
redis.pcall('SET', KEYS[1], answer .. ' ' .. defined .. ' ' .. config, 'PXAT', ARGV[6])
return { answer, defined, config }

#!lua flags=allow-key-locking
-- Creates a group on every partition of a topic, or updates its settings. Its start position never changes.
--
-- KEYS[1]    operation
-- KEYS[2]    topic
-- KEYS[3]    group
-- KEYS[4]    delayed
-- KEYS[5]    messages, see delayed/append-due.lua
-- KEYS[6..]  streams. With ARGV[11], `due` and `held` of each partition follow
-- ARGV[1]    topic config as cached by the Worker
-- ARGV[2]    group name
-- ARGV[3]    revision, chosen by the caller
-- ARGV[4]    partitions
-- ARGV[5]    definition: `from`, then the mutable settings
-- ARGV[6]    stream id to start after
-- ARGV[7]    expires_at_ms
-- ARGV[8]    answer_until_ms
-- ARGV[9]    groups_max
-- ARGV[10]   revision of the definition, or 0 to neither compare nor change the stored one
-- ARGV[11]   original creation time of a restored group that starts from `latest`, or 0. A group that was created later
--            is recreated, keeping only its dead letters
-- ARGV[12]   'keep' to leave an existing group unchanged
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs' | 'same_revision', revision of its definition or 0, config
--   } or { 'too_many' }; or, without any change, { 'stale', topic } or { 'expired', now }.
-- Retry: returns the stored result. It neither recreates a deleted group nor undoes a later change.
--
-- Needs from append-due.lua: append_due

local known = redis.call('GET', KEYS[1])
if known then
  return { string.match(known, '^(%S+) (%d+) (.*)$') }
end
local topic = redis.call('HGET', KEYS[2], 'config')
if topic ~= ARGV[1] then
  return { 'stale', topic }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[7]) then
  return { 'expired', now }
end

local group = redis.call('HMGET', KEYS[3], 'config', 'defined')
local answer = 'created'
local config = group[1]
local defined = group[1] and group[2] or '0'
local wanted = tonumber(ARGV[10])
local is_newer = wanted > tonumber(defined)
local highest = is_newer and ARGV[10] or defined
local since = tonumber(ARGV[11])
local last = 5 + ARGV[4]
local is_kept = ARGV[12] == 'keep'
if since > 0 and not is_kept and tonumber(string.match(config or '', '^1 %S+ (%d+) %S+ latest ') or 0) > since then
  for i = 6, last do
    redis.call('XGROUP', 'DESTROY', KEYS[i], ARGV[2])
  end
  redis.call('UNLINK', KEYS[3], unpack(KEYS, last + 1))
  config = nil
end
if config then
  local head, from, settings = string.match(config, '^(1 %S+ %S+ %S+) (%S+) (.*)$')
  if is_kept or wanted > 0 and wanted < tonumber(defined) then
    answer, highest = 'unchanged', defined
  elseif from ~= string.match(ARGV[5], '^%S+') then
    answer, highest = 'differs', defined
  elseif from .. ' ' .. settings == ARGV[5] then
    answer = 'unchanged'
    if is_newer then
      redis.call('HSET', KEYS[3], 'defined', highest)
    end
  elseif wanted > 0 and not is_newer then
    answer = 'same_revision'
  else
    answer, config = 'changed', head .. ' ' .. ARGV[5]
    redis.call('HSET', KEYS[2], 'g ' .. ARGV[2], config)
    redis.call('HSET', KEYS[3], 'config', config, 'defined', highest)
    redis.call('HDEL', KEYS[3], 'quiet') -- with a shorter visibility, messages can be due earlier; see poll.lua
  end
elseif not group[1] and redis.call('HLEN', KEYS[2]) > tonumber(ARGV[9]) then
  return { 'too_many', '' }
else
  config = table.concat({ '1', ARGV[3], string.format('%.0f', since > 0 and since or now), ARGV[4], ARGV[5] }, ' ')
  -- Delayed messages that are due by now are older than the group, and it has to know when the next one is due.
  local delayed_ms, refusal
  for _ = 1, 10 do
    local streams = {}
    for i = 6, last do
      streams[tostring(i - 6)] = KEYS[i]
    end
    delayed_ms = append_due(KEYS[4], KEYS[5], streams, last - 5, now)
    if delayed_ms > now then
      break
    end
  end
  for i = 6, last do
    local made = refusal or redis.pcall('XGROUP', 'CREATE', KEYS[i], ARGV[2], ARGV[6], 'MKSTREAM')
    -- A call of the first release that stopped here, because the store was full, has left it.
    if string.find(made.err or '', 'BUSYGROUP', 1, true) then
      made = redis.pcall('XGROUP', 'SETID', KEYS[i], ARGV[2], ARGV[6])
    end
    refusal = made.err and made
  end
  local fields = { 'config', config, 'defined', highest, 'delayed', string.format('%.0f', delayed_ms) }
  for i = 2, refusal and 0 or 3 do
    local stored = refusal or redis.pcall('HSET', KEYS[i], unpack(i == 2 and { 'g ' .. ARGV[2], config } or fields))
    refusal = type(stored) == 'table' and stored
  end
  if refusal then -- The store is full. A group that stayed on a stream would keep its old messages from being trimmed.
    redis.call('HDEL', KEYS[2], 'g ' .. ARGV[2])
    for i = 6, last do
      if redis.call('EXISTS', KEYS[i]) == 1 then
        redis.call('XGROUP', 'DESTROY', KEYS[i], ARGV[2])
      end
    end
    return redis.error_reply('OOM ' .. refusal.err)
  end
end
redis.pcall('SET', KEYS[1], answer .. ' ' .. highest .. ' ' .. config, 'PXAT', ARGV[8])
return { answer, highest, config }

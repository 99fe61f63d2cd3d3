#!lua flags=allow-key-locking
-- Appends a delayed message before it is due. As in cancel.lua, the message must still have its due time as its score.
-- That rules out one that waits for a full partition, and another message with the same id in a recreated topic.
--
-- KEYS[1]  operation (string): exists once this call has appended the message
-- KEYS[2]  delayed (sorted set): ids of the delayed messages, by due time
-- KEYS[3]  messages (hash): the delayed messages by id, see append-due.lua
-- KEYS[4]  the stream of the message's partition
-- ARGV[1]  expires_at_ms: deadline after which the call is rejected
-- ARGV[2]  result_until_ms: when the stored result expires
-- ARGV[3]  the message's id
-- ARGV[4]  its due time
--
-- Returns { 'done', 1 if it appended the message or else 0, now }; or, without any change, { 'partition_full' } or
--   { 'expired', now }.
-- Retry: returns the same result, and appends nothing more.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local delayed_key = KEYS[2]
local messages_key = KEYS[3]
local stream_key = KEYS[4]
local expires_at_ms = tonumber(ARGV[1])
local result_until_ms = ARGV[2]
local id = ARGV[3]
local due_ms = tonumber(ARGV[4])

local now = now_ms()
if redis.call('EXISTS', operation_key) == 1 then
  return { 'done', 1, now }
end
if now > expires_at_ms then
  return { 'expired', now }
end
local is_waiting = (redis.call('ZSCORE', delayed_key, id) or -1) + 0 == due_ms
local text = is_waiting and redis.call('HGET', messages_key, id)
if not text then
  return { 'done', 0, now }
end
local key, payload = unpack(cjson.decode(text))
local appended = redis.pcall('XADD', stream_key, '*', 'p', payload, 'k', key)
if type(appended) ~= 'string' then
  local is_partition_full = string.find(appended.err, 'record size', 1, true)
  return is_partition_full and { 'partition_full' } or redis.error_reply('OOM ' .. appended.err)
end
redis.call('ZREM', delayed_key, id)
redis.call('HDEL', messages_key, id)
redis.pcall('SET', operation_key, 1, 'PXAT', result_until_ms)
return { 'done', 1, now }

#!lua flags=allow-key-locking
-- Replaces a member's metadata, which every window shows. Its scores and ranks do not change.
--
-- KEYS[1]  operation (string): the result of this call; the only key that gets a TTL
-- KEYS[2]  board
-- KEYS[3]  metadata
-- KEYS[4]  members
-- KEYS[5]  the all-time ranking, see submit.lua
-- ARGV[1]  member
-- ARGV[2]  metadata
-- ARGV[3]  expires_at_ms
-- ARGV[4]  answer_until_ms
--
-- Returns { 'replaced' }; or, without replacing anything, { 'no_such_board' | 'no_such_member' | 'metadata_full' },
--   { 'expired', now } or an OOM error if the store is full.
-- Retry: returns the stored result and replaces nothing newer.

local known, board = unpack(redis.call('MGET', KEYS[1], KEYS[2]))
if known then
  return { known }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[3]) then
  return { 'expired', now }
end

local function finish(answer)
  redis.call('SET', KEYS[1], answer, 'PXAT', ARGV[4])
  return { answer }
end

if not board then
  return finish('no_such_board')
end
local is_known
if string.match(board, '^%S+ %S+ %d %S+ %S+ (%S+)') == 'member' then
  is_known = redis.call('ZSCORE', KEYS[5], ARGV[1])
else
  is_known = redis.call('HEXISTS', KEYS[4], ARGV[1]) == 1
end
if not is_known then
  return finish('no_such_member')
end
local reply = finish('replaced')
local stored = redis.pcall('HSET', KEYS[3], '\255', string.match(board, '^%S+'), ARGV[1], ARGV[2])
if type(stored) ~= 'table' then
  return reply
end
if string.find(stored.err, 'record size', 1, true) then
  return finish('metadata_full')
end
redis.call('DEL', KEYS[1])
return redis.error_reply('OOM ' .. stored.err)

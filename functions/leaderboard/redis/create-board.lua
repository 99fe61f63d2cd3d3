#!lua flags=allow-key-locking
-- Creates a board unless it exists.
--
-- KEYS[1]  operation (string): the result of this call
-- KEYS[2]  board (string, no TTL): `<revision> <created_at_ms> <definition>`
-- KEYS[3]  metadata (hash, no TTL), see submit.lua
-- ARGV[1]  definition
-- ARGV[2]  random part of the revision
-- ARGV[3]  expires_at_ms
-- ARGV[4]  answer_until_ms
--
-- Returns { 'created' | 'unchanged' | 'differs', board }; or, without any change, { 'expired', now } or an OOM error if
--   the store is full.
-- Retry: returns the stored result and does not recreate a deleted board.

local known, board = unpack(redis.call('MGET', KEYS[1], KEYS[2]))
if known then
  return { string.match(known, '^(%S+) (.*)$') }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[3]) then
  return { 'expired', now }
end

local answer = 'created'
if board then
  answer = string.match(board, '^%S+ %S+ (.*)$') == ARGV[1] and 'unchanged' or 'differs'
else
  local now_ms = string.format('%.0f', now)
  board = ARGV[2] .. '-' .. now_ms .. ' ' .. now_ms .. ' ' .. ARGV[1]
end
-- A full store still confirms an existing board.
local remember = answer == 'created' and redis.call or redis.pcall
remember('SET', KEYS[1], answer .. ' ' .. board, 'PXAT', ARGV[4])
local made = answer == 'created' and redis.pcall('SET', KEYS[2], board) or {}
if made.err then
  redis.call('DEL', KEYS[1])
  return redis.error_reply('OOM ' .. made.err)
end
-- Optional: the revision only makes reads cheaper.
if answer == 'created' then
  redis.pcall('HSET', KEYS[3], '\255', string.match(board, '^%S+'))
end
return { answer, board }

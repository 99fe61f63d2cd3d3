#!lua flags=allow-key-locking
-- Creates a board unless it exists.
--
-- KEYS[1]  operation (string): the result of this call
-- KEYS[2]  board (string, no TTL): `<revision> <created_at_ms> <definition>`
-- KEYS[3]  metadata (hash, no TTL): gets a copy of the board's revision, see submit-members.lua
-- ARGV[1]  definition: the board's settings
-- ARGV[2]  random part of the revision
-- ARGV[3]  expires_at_ms: deadline after which the call is rejected
-- ARGV[4]  result_until_ms: when the stored result expires
--
-- Returns { 'created' | 'unchanged' | 'differs', board }; or, without any change, { 'expired', now } or an OOM error if
--   the store is full.
-- Retry: returns the stored result and does not recreate a deleted board.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local board_key = KEYS[2]
local metadata_key = KEYS[3]
local definition = ARGV[1]
local revision_prefix = ARGV[2]
local expires_at_ms = tonumber(ARGV[3])
local result_until_ms = ARGV[4]

local recorded, board = unpack(redis.call('MGET', operation_key, board_key))
if recorded then
  return { string.match(recorded, '^(%S+) (.*)$') }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local result = 'created'
if board then
  result = string.match(board, '^%S+ %S+ (.*)$') == definition and 'unchanged' or 'differs'
else
  local created_at_ms = string.format('%.0f', now)
  board = revision_prefix .. '-' .. created_at_ms .. ' ' .. created_at_ms .. ' ' .. definition
end
-- If the board already exists, the call must succeed even if Redis is out of memory.
local call = result == 'created' and redis.call or redis.pcall
call('SET', operation_key, result .. ' ' .. board, 'PXAT', result_until_ms)
local stored = result == 'created' and redis.pcall('SET', board_key, board) or {}
if stored.err then
  redis.call('DEL', operation_key)
  return redis.error_reply('OOM ' .. stored.err)
end
-- pcall: this copy of the revision is only an optimization for reads, so a failed write is harmless.
if result == 'created' then
  redis.pcall('HSET', metadata_key, '\255', string.match(board, '^%S+'))
end
return { result, board }

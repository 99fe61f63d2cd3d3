#!lua flags=no-writes,allow-key-locking
-- Fragment: checks the board and the day for every script that reads a ranking.
--
-- KEYS[1]  board (string): the board's configuration
-- ARGV[1]  board config as cached by the Worker. Without one, the Worker sends a guess: a placeholder whose revision is
--          `?` or `*`. The stored config is then used
-- ARGV[2]  the current day according to the Worker, as `<from_ms> <until_ms>`, or '' for the all-time ranking
--
-- Returns { 'day', now } if the day has changed, and { 'stale', false } if it got a guess and the board does not exist.
-- Retry: safe, read-only.
--
-- Scripts end with `return validated(revision, reply)`. That returns { 'stale', board } if the cached board is
-- outdated, and { 'adopted', reply, board, now or 0 } after a guess. `revision` is the copy of the board's revision in
-- the metadata or members hash, so the board's own key is only read if that copy is missing or differs from the cache.
--
-- Needs from clock.lua: now_ms
-- Defines: rank_mode, tie, validated

local board_key = KEYS[1]
local board = ARGV[1]
local day = ARGV[2]

local now = 0
if day ~= '' then
  local from_ms, until_ms = string.match(day, '(%d+) (%d+)')
  now = now_ms()
  if now < tonumber(from_ms) or now >= tonumber(until_ms) then
    return { 'day', now }
  end
end

local is_guess = string.find(board, '^[?*] ')
if is_guess then
  board = redis.call('GET', board_key)
end
if not board then
  return { 'stale', false }
end
local tie, rank_mode = string.match(board, '^%S+ %S+ %S+ %S+ %S+ (%S+) %S+ (%S+)')

local function validated(revision, reply)
  if is_guess then
    return { 'adopted', reply, board, now }
  end
  if revision == string.match(board, '^%S+') then
    return reply
  end
  local stored = redis.call('GET', board_key)
  return stored == board and reply or { 'stale', stored }
end

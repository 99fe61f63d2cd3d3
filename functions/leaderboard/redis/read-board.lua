#!lua flags=no-writes,allow-key-locking
-- Fragment: checks the board and the day for every script that reads a ranking.
--
-- KEYS[1]  board
-- ARGV[1]  board as cached by the Worker, or a guess, whose revision is `?` or `*`: then the stored board is used
-- ARGV[2]  day as `<from_ms> <until_ms>`, or '' for the all-time ranking
--
-- Returns { 'day', now } if the day has changed, and { 'stale', false } if there is no board behind a guess.
-- Retry: safe, read-only.
--
-- A script returns checked(revision, reply). That is { 'stale', board } if the cached board is outdated, and after a
-- guess { 'adopted', reply, board, now or 0 }. The metadata and members hashes hold the board's revision, so a cached
-- board is only read when the one that the script has seen there is missing or different.
--
-- Defines: checked, rank_mode, tie

local now = 0
if ARGV[2] ~= '' then
  local time = redis.call('TIME')
  local from_ms, until_ms = string.match(ARGV[2], '(%d+) (%d+)')
  now = time[1] * 1000 + math.floor(time[2] / 1000)
  if now < tonumber(from_ms) or now >= tonumber(until_ms) then
    return { 'day', now }
  end
end

local board = ARGV[1]
local is_guess = string.find(board, '^[?*] ')
if is_guess then
  board = redis.call('GET', KEYS[1])
end
if not board then
  return { 'stale', false }
end
local tie, rank_mode = string.match(board, '^%S+ %S+ %S+ %S+ %S+ (%S+) %S+ (%S+)')

local function checked(revision, reply)
  if is_guess then
    return { 'adopted', reply, board, now }
  end
  if revision == string.match(board, '^%S+') then
    return reply
  end
  local stored = redis.call('GET', KEYS[1])
  return stored == board and reply or { 'stale', stored }
end

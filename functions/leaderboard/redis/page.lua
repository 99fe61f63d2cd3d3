#!lua flags=no-writes,allow-key-locking
-- Reads entries of one ranking, from a position or after an entry that may have moved since.
--
-- KEYS[1]  board (string): the board's configuration
-- KEYS[2]  ranking (sorted set): the entries, best first
-- KEYS[3]  metadata (hash): each member's metadata
-- KEYS[4]  scores (sorted set): the ranking's distinct scores, for dense ranks
-- KEYS[5]  the ranking's metadata, see read-metadata.lua
-- ARGV[1]  board config as cached by the Worker, see read-board.lua
-- ARGV[2]  the current day's time range, see read-board.lua
-- ARGV[3]  limit: maximum number of results
-- ARGV[4]  position of the first entry, or '' to continue after the last entry read
-- ARGV[5]  stored score of that entry
-- ARGV[6]  element of that entry
--
-- Returns { 'page', total, position of the first entry, number of strictly better entries,
--   { element, stored score, ... }, { metadata or false, ... } }, or a reply of read-board.lua.
-- Retry: safe, read-only.
--
-- If the last entry read is gone, a binary search among equal scores finds its position.
--
-- Needs from read-board.lua: rank_mode, tie, validated
-- Needs from read-metadata.lua: read_metadata

local ranking_key = KEYS[2]
local metadata_key = KEYS[3]
local scores_key = KEYS[4]
local limit = tonumber(ARGV[3])
local position = ARGV[4]
local last_score = ARGV[5]
local last_element = ARGV[6]

-- Redis orders equal scores by bytes, but Lua compares strings by locale.
local function is_after(element, other)
  for i = 1, math.min(#element, #other) do
    local byte, other_byte = string.byte(element, i), string.byte(other, i)
    if byte ~= other_byte then
      return byte > other_byte
    end
  end
  return #element > #other
end

local function position_after(score, element)
  local stored = redis.call('ZSCORE', ranking_key, element)
  if stored and stored - score == 0 then
    return redis.call('ZRANK', ranking_key, element) + 1
  end
  local low = redis.call('ZCOUNT', ranking_key, '-inf', '(' .. score)
  local high = low + redis.call('ZCOUNT', ranking_key, score, score)
  while low < high do
    local middle = math.floor((low + high) / 2)
    if is_after(redis.call('ZRANGE', ranking_key, middle, middle)[1], element) then
      high = middle
    else
      low = middle + 1
    end
  end
  return low
end

local from = position ~= '' and tonumber(position) or position_after(last_score, last_element)
local entries = redis.call('ZRANGE', ranking_key, from, from + limit - 1, 'WITHSCORES')
local is_last_page = #entries < 2 * limit and (#entries > 0 or from == 0)
local total = is_last_page and from + #entries / 2 or redis.call('ZCARD', ranking_key)
local better_count = from
local members = {}
local scores = {}
local prefix_length = tie == 'member' and 0 or 17
for i = 1, #entries, 2 do
  members[#members + 1] = string.sub(entries[i], prefix_length + 1)
  scores[#members] = entries[i + 1]
end
local revision, metadata = false, {}
if #members > 0 then
  revision, metadata = read_metadata(metadata_key, members, scores)
end
if rank_mode ~= 'ordinal' and #members > 0 then
  better_count = redis.call('ZCOUNT', rank_mode == 'dense' and scores_key or ranking_key, '-inf', '(' .. entries[2])
end
return validated(revision, { 'page', total, from, better_count, entries, metadata })

#!lua flags=no-writes,allow-key-locking
-- Reads delayed messages, soonest first, after a cursor. The message at the cursor may be gone by now. A full partition
-- has its own range of scores for parked messages (../delayed/append-due.lua), so the ranges are merged.
--
-- KEYS[1]  topic (hash): the topic's config and groups
-- KEYS[2]  delayed (sorted set): ids of the delayed messages, by due time
-- KEYS[3]  messages (hash): the delayed messages by id
-- ARGV[1]  topic config as cached by the Worker
-- ARGV[2]  limit: maximum number of results
-- ARGV[3]  position to continue after: `<time>-<sequence>`. Times count half milliseconds, as a score can end in .5
-- ARGV[4]  number of partitions
--
-- Returns { 'page', { { partition, position, stored text }, ... }, { partition, position } to continue after or {} } or
--   { 'stale', topic }.
-- Retry: safe, read-only.
--
-- Needs from budget.lua: count_affordable, has_budget, spend_on_read
-- Needs from order.lua: is_before, merge_sorted, stream_position

local topic_key = KEYS[1]
local delayed_key = KEYS[2]
local messages_key = KEYS[3]
local cached_config = ARGV[1]
local limit = tonumber(ARGV[2])
local after = stream_position(ARGV[3])
local partitions = tonumber(ARGV[4])

local PARKED_OFFSET = 1e13
-- The largest key and payload, if JSON escapes each of their bytes.
local TEXT_BYTES_MAX = 400000

local function count_below(score)
  return redis.call('ZCOUNT', delayed_key, '-inf', string.format('(%.1f', score))
end

local function read_positions(rank, count, offset)
  local listed = count > 0 and redis.call('ZRANGE', delayed_key, rank, rank + count - 1, 'WITHSCORES') or {}
  local positions = {}
  for n = 1, #listed, 2 do
    local sequence, partition = string.match(listed[n], '^(%d+)%-(%d+)$')
    local time = 2 * (listed[n + 1] - offset)
    positions[#positions + 1] = { id = listed[n], partition = partition, time = time, sequence = tonumber(sequence) }
  end
  return positions
end

-- Returns the first rank after the cursor. Any number of messages can have its due time, hence the binary search.
local function find_start(offset)
  local low = count_below(offset + after.time / 2)
  local high = count_below(offset + (after.time + 1) / 2)
  while low < high do
    local middle = math.floor((low + high) / 2)
    if is_before(after, read_positions(middle, 1, offset)[1]) then
      high = middle
    else
      low = middle + 1
    end
  end
  return low
end

local config = redis.call('HGET', topic_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end

-- 1. Find the messages of the page, and one more, which shows that it is not the last.
local total = redis.call('ZCARD', delayed_key)
local ranges = {}
local range_end = 0
while range_end < total and #ranges <= partitions do
  local offset = PARKED_OFFSET * #ranges
  local start = find_start(offset)
  range_end = count_below(offset + PARKED_OFFSET)
  ranges[#ranges + 1] = read_positions(start, math.min(limit + 1, range_end - start), offset)
end
local positions = merge_sorted(ranges, limit + 1)
local ids = {}
for n = 1, math.min(limit, #positions) do
  ids[n] = positions[n].id
end

-- 2. Load as many of them as the budget allows.
local rows = {}
while #rows < #ids and has_budget() do
  local last = math.min(#ids, #rows + count_affordable(TEXT_BYTES_MAX))
  for _, text in ipairs(redis.call('HMGET', messages_key, unpack(ids, #rows + 1, last))) do
    local position = positions[#rows + 1]
    spend_on_read(text or '')
    rows[#rows + 1] = { position.partition, string.format('%.0f-%.0f', position.time, position.sequence), text or '' }
  end
end
return { 'page', rows, #rows < #positions and { unpack(rows[#rows], 1, 2) } or {} }

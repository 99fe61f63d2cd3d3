#!lua flags=no-writes,allow-key-locking
-- Reads a topic's length, and each group's lag, pending messages, dead letters and consumers.
--
-- KEYS[1]    topic (hash): the topic's config and groups
-- KEYS[2..]  the partitions' streams, then their marks, then per group: its hash and its dead-letter ids (dead). Then
--            `delayed`, see delayed/append-due.lua. To count failing messages, `due` and `held` follow per group
--            and partition
-- ARGV[1]    topic config as cached by the Worker
-- ARGV[2]    number of partitions
-- ARGV[3..]  group names
--
-- Returns { 'stats', now, streams, groups, number of delayed messages, number of those that are due } or { 'stale' }.
-- * streams: { length, first entry or '', the mark's `redriven` or '', ... }
-- * groups: { reads, pending, oldest pending id or '', dead, failing or '', { field, value, ... }, ... }
-- * reads: { index of the stream (from 1), last entry that the group has read, entries after it, 1 if there may be
--   more, ... }
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms
-- Needs from scan.lua: count_unread, list_groups

local topic_key = KEYS[1]
local cached_config = ARGV[1]
local partitions = tonumber(ARGV[2])
local group_count = #ARGV - 2
local delayed_index = 2 + 2 * partitions + 2 * group_count
local delayed_key = KEYS[delayed_index]
local counts_failing = #KEYS > delayed_index

-- How many pending messages are examined, in all groups and partitions together.
local SAMPLE_MAX = 1000

-- Returns how many of a partition's pending messages have failed. `held` has a field for each message and one for each
-- reported error, so its length counts those. Failures without an error, such as crashes, are only found in the sample.
local function count_failing(key_index, pending, sample, now)
  local due_key, held_key = KEYS[key_index], KEYS[key_index + 1]
  local ids = {}
  for n, entry in ipairs(sample) do
    ids[n] = entry[1]
  end
  local failed = 0
  local dues_ms = redis.call('ZMSCORE', due_key, unpack(ids))
  for n, record in ipairs(redis.call('HMGET', held_key, unpack(ids))) do
    local nonce, deliveries = string.match(record or '- 0', '^(%S+) (%S+)')
    local running = nonce ~= '-' and (dues_ms[n] or now) + 0 > now and 1 or 0 -- an expired delivery keeps its nonce
    failed = failed + (tonumber(deliveries) > running and 1 or 0)
  end
  return #ids == pending and failed or math.max(failed, redis.call('HLEN', held_key) - pending)
end

local now = now_ms()
if redis.call('HGET', topic_key, 'config') ~= cached_config or redis.call('HLEN', topic_key) ~= group_count + 1 then
  return { 'stale' }
end
local streams = {}
local group_rows = {}
local totals = {}
local sample_size = counts_failing and math.ceil(SAMPLE_MAX / (partitions * group_count)) or 1
local key_offsets = {}
for n = 1, counts_failing and group_count or 0 do
  key_offsets[ARGV[2 + n]] = delayed_index + 2 * (n - 1) * partitions
end
for i = 1, partitions do
  local stream = KEYS[1 + i]
  local redriven = redis.call('HGET', KEYS[1 + partitions + i], 'redriven') or ''
  local first = redriven ~= '' and redis.call('XRANGE', stream, '-', '+', 'COUNT', 1)[1] or { '' }
  for _, value in ipairs({ redis.call('XLEN', stream), first[1], redriven }) do
    streams[#streams + 1] = value
  end
  local groups = redis.pcall('XINFO', 'GROUPS', stream) -- an error if nothing was ever appended
  for _, fields in ipairs(list_groups(groups.err and {} or groups)) do
    local total = totals[fields.name] or { reads = {}, unread = 0, pending = 0, failing = 0, oldest = '' }
    totals[fields.name] = total
    local last = fields['last-delivered-id']
    local lag, is_truncated = count_unread(stream, fields, total.unread)
    total.unread = total.unread + lag
    for _, value in ipairs({ i, last, lag, is_truncated and 1 or 0 }) do
      total.reads[#total.reads + 1] = value
    end
    total.pending = total.pending + fields.pending
    local sample = fields.pending > 0 and redis.call('XPENDING', stream, fields.name, '-', '+', sample_size)
    if sample and key_offsets[fields.name] then
      total.failing = total.failing + count_failing(key_offsets[fields.name] + 2 * i - 1, fields.pending, sample, now)
    end
    local oldest = sample and sample[1][1]
    local is_older = oldest
      and (total.oldest == '' or tonumber(string.match(oldest, '^%d+')) < tonumber(string.match(total.oldest, '^%d+')))
    if is_older then
      total.oldest = oldest
    end
  end
end
for n = 1, group_count do
  local total = totals[ARGV[2 + n]] or { reads = {}, pending = 0, failing = 0, oldest = '' }
  local group, dead = KEYS[2 * partitions + 2 * n], KEYS[2 * partitions + 2 * n + 1]
  for _, value in ipairs({
    total.reads,
    total.pending,
    total.oldest,
    redis.call('ZCARD', dead),
    counts_failing and total.failing or '',
    redis.call('HGETALL', group),
  }) do
    group_rows[#group_rows + 1] = value
  end
end
local delayed = redis.call('ZCARD', delayed_key)
-- Scores from 1e13 on belong to parked messages, which are due but whose partition is full.
local later = delayed > 0 and redis.call('ZCOUNT', delayed_key, string.format('(%.0f', now), '(10000000000000') or 0
return { 'stats', now, streams, group_rows, delayed, delayed - later }

#!lua flags=no-writes,allow-key-locking
-- Reads a topic's length, and each group's lag, pending messages, dead letters and consumers.
--
-- KEYS[1]    topic
-- KEYS[2..]  streams, then their marks, then per group: group, dead. The last key is `delayed`, see
--            delayed/append-due.lua
-- ARGV[1]    topic config as cached by the Worker
-- ARGV[2]    partitions
-- ARGV[3]    maximum of entries to count where Redis does not know the lag
-- ARGV[4..]  group names
--
-- Returns { 'stats', now, streams, groups, number of delayed messages, number of those that are due } or { 'stale' }.
-- * streams: { length, first entry or '', the mark's `redriven` or '', ... }
-- * groups: { reads, pending, oldest pending id or '', dead, { field, value, ... }, ... }
-- * reads: { index of the stream (from 1), last entry that the group has read, entries after it, 1 if there may be
--   more, ... }
-- Retry: safe, read-only.

local partitions = tonumber(ARGV[2])
local names = #ARGV - 3
local now = redis.call('TIME')
if redis.call('HGET', KEYS[1], 'config') ~= ARGV[1] or redis.call('HLEN', KEYS[1]) ~= names + 1 then
  return { 'stale' }
end
local streams = {}
local out = {}
local of = {}
for i = 1, partitions do
  local stream = KEYS[1 + i]
  local redriven = redis.call('HGET', KEYS[1 + partitions + i], 'redriven') or ''
  local first = redriven ~= '' and redis.call('XRANGE', stream, '-', '+', 'COUNT', 1)[1] or { '' }
  for _, value in ipairs({ redis.call('XLEN', stream), first[1], redriven }) do
    streams[#streams + 1] = value
  end
  local groups = redis.pcall('XINFO', 'GROUPS', stream) -- an error if nothing was ever appended
  for _, info in ipairs(groups.err and {} or groups) do
    local fields = {}
    for n = 1, #info, 2 do
      fields[info[n]] = info[n + 1]
    end
    local total = of[fields.name] or { reads = {}, pending = 0, oldest = '' }
    of[fields.name] = total
    local last = fields['last-delivered-id']
    local behind = fields.lag or #redis.call('XRANGE', stream, '(' .. last, '+', 'COUNT', ARGV[3])
    local is_cut = not fields.lag and behind == tonumber(ARGV[3])
    for _, value in ipairs({ i, last, behind, is_cut and 1 or 0 }) do
      total.reads[#total.reads + 1] = value
    end
    total.pending = total.pending + fields.pending
    local oldest = fields.pending > 0 and redis.call('XPENDING', stream, fields.name)[2]
    local is_older = oldest
      and (total.oldest == '' or tonumber(string.match(oldest, '^%d+')) < tonumber(string.match(total.oldest, '^%d+')))
    if is_older then
      total.oldest = oldest
    end
  end
end
for n = 1, names do
  local total = of[ARGV[3 + n]] or { reads = {}, pending = 0, oldest = '' }
  local group, dead = KEYS[2 * partitions + 2 * n], KEYS[2 * partitions + 2 * n + 1]
  for _, value in ipairs({
    total.reads,
    total.pending,
    total.oldest,
    redis.call('ZCARD', dead),
    redis.call('HGETALL', group),
  }) do
    out[#out + 1] = value
  end
end
local now_ms = now[1] * 1000 + math.floor(now[2] / 1000)
local delayed = redis.call('ZCARD', KEYS[#KEYS])
-- From this score on are messages that are due, and whose partition is full.
local later = delayed > 0 and redis.call('ZCOUNT', KEYS[#KEYS], string.format('(%.0f', now_ms), '(10000000000000') or 0
return { 'stats', now_ms, streams, out, delayed, delayed - later }

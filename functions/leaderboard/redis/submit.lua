#!lua flags=allow-key-locking
-- Submits scores to a board and its windows, all or none, and returns the rank of each.
--
-- KEYS[1]     operation (string): `<fingerprint> <nonce>@<revision of the board> <answer>`
-- KEYS[2]     board
-- KEYS[3]     metadata
-- KEYS[4]     members
-- KEYS[5]     sequence
-- KEYS[6..]   rankings: all-time, then the windows. With dense ranks, the scores of each ranking follow
-- ARGV[1]     board as cached by the Worker, or a guess (adopt-board.lua)
-- ARGV[2]     expires_at_ms
-- ARGV[3]     answer_until_ms
-- ARGV[4]     refusal_until_ms
-- ARGV[5]     fingerprint
-- ARGV[6]     nonce
-- ARGV[7]     day: `<from_ms> <until_ms>`
-- ARGV[8]     mode
-- ARGV[9]     tie
-- ARGV[10]    rank mode
-- ARGV[11]    members_max
-- ARGV[12]    other rankings to retain: ` id id `
-- ARGV[13]    order
-- ARGV[14..]  per ranking: id, expires_at_ms (0 for never). Then per score: member, stored score, metadata or ''
--
-- Returns { 'answer', text, replayed, the board behind a guess } (submit-result.ts describes the text), or an OOM error
--   if the store is full; or, without any change, { 'mismatch' }, { 'stale', board }, { 'expired', now } or
--   { 'day', now }.
-- Retry: returns the stored result. After the board was reset or deleted, it counts as a new submit.
--
-- TTLs: the operation lives until answer_until_ms (refusal_until_ms if rejected) and a window until its expires_at_ms.
-- The other keys have none.
--
-- A record in `members` is `<score> <place> <id>;...`, with one part per ranking. entries.ts describes the elements. No
-- member can be named `\255`, which is not valid UTF-8. That field holds `<last place used> <revision>` in `members`
-- and `<revision>` in `metadata`.
--
-- Needs from adopt-board.lua: adopt

local seen = redis.call('MGET', KEYS[1], KEYS[2], KEYS[5])
if seen[1] and seen[2] then
  local mark, nonce, revision, answer = string.match(seen[1], '^(%S+) ([^%s@]+)@?(%S*) (.*)$')
  local is_own = nonce == ARGV[6]
  local is_known = revision == string.match(seen[2], '^%S+')
  if revision == '' then
    -- A result stored by release 543c6cd. It belongs to the board, unless it is older than the time at the end of the
    -- revision.
    local written = 2 * ARGV[2] - ARGV[3] + redis.call('PTTL', KEYS[1])
    is_known = written >= tonumber(string.match(seen[2], '^%S+%-(%d+) ') or 0)
  end
  if is_known and mark ~= ARGV[5] then
    return { 'mismatch' }
  end
  if is_known or is_own then
    return { 'answer', answer, is_own and 0 or 1 }
  end
end
local is_adopted = seen[2] ~= ARGV[1] and adopt(seen[2])
if seen[2] ~= ARGV[1] then
  return { 'stale', seen[2] }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end
local day_from_ms, day_until_ms = string.match(ARGV[7], '(%d+) (%d+)')
if now < tonumber(day_from_ms) or now >= tonumber(day_until_ms) then
  return { 'day', now }
end

local revision = string.match(ARGV[1], '^%S+')

local function finish(answer, until_ms)
  redis.call('SET', KEYS[1], ARGV[5] .. ' ' .. ARGV[6] .. '@' .. revision .. ' ' .. answer, 'PXAT', until_ms)
  return { 'answer', answer, 0, is_adopted and seen[2] }
end

local is_dense = ARGV[10] == 'dense'
local rankings = (#KEYS - 5) / (is_dense and 2 or 1)
local sequenced = ARGV[9] ~= 'member'
local ranking_of = {}
for i = 1, rankings do
  ranking_of[ARGV[12 + 2 * i]] = i
end
local first = 14 + 2 * rankings
local members = {}
local entries = {}
for at = first, #ARGV, 3 do
  members[#members + 1] = ARGV[at]
end
local records = sequenced and redis.call('HMGET', KEYS[4], '\255', unpack(members)) or {}
for n, member in ipairs(members) do
  local entry = { score = {}, element = {}, closed = '', record = records[n + 1] }
  for part, score, place, id in string.gmatch(entry.record or '', '((%S+) (%S+) ([^;]+);)') do
    local i = ranking_of[id]
    if i then
      entry.score[i], entry.element[i] = tonumber(score), place .. ':' .. member
    elseif string.find(ARGV[12], ' ' .. id .. ' ', 1, true) then
      entry.closed = entry.closed .. part
    end
  end
  entries[member] = entry
end
for i = 1, sequenced and 0 or rankings do
  for n, score in ipairs(redis.call('ZMSCORE', KEYS[5 + i], unpack(members))) do
    entries[members[n]].score[i] = score and score + 0 or nil -- gopher-lua's tonumber rejects 1e+15
  end
end

-- A place is a number that was never used before. They are reserved by the thousand, and the sequence is the last one
-- reserved. Version 543c6cd reserves one at a time: when the sequence is no multiple of 1,000, the rest of the thousand
-- is left out.
local reserved = tonumber(seen[3] or 0)
local used = tonumber(string.match(records[1] or '0', '^%d+'))

local function new_element(member)
  if not sequenced then
    return member
  end
  if reserved % 1000 ~= 0 or used >= reserved or used <= reserved - 1000 then
    used = math.ceil(reserved / 1000) * 1000
    reserved = used + 1000
    redis.call('SET', KEYS[5], string.format('%.0f', reserved))
  end
  used = used + 1
  return string.format('%016.0f:', ARGV[9] == 'earliest' and used or 9007199254740991 - used) .. member
end

-- Apply the scores in order. If one is rejected, or the store is full, all earlier writes are undone.
--
-- The result is stored before the metadata, which needs the most space. So a retry does not count twice, even on a
-- store that aborts the whole script when it rejects a write. A full store may also reject restoring an old entry, so
-- that entry is only deleted after the new one and the record are stored.
local undo = {}
local metadata = {}
local results = {}
local full = 'board_full'

local function digits(number)
  return string.format('%.0f', number)
end

local function combined(old, score)
  if not old or ARGV[8] == 'set' then
    return score
  end
  return ARGV[8] == 'keep' and old or ARGV[8] == 'best' and math.min(old, score) or old + score
end

local function record(member, before, after)
  redis.call('HSET', KEYS[4], member, after, '\255', digits(used) .. ' ' .. revision)
  undo[#undo + 1] = before and { 'HSET', KEYS[4], member, before } or { 'HDEL', KEYS[4], member }
  return after
end

local function add(i, to, new, from, old)
  local key, scores = KEYS[5 + i], KEYS[5 + rankings + i]
  redis.call('ZADD', key, digits(new), to)
  undo[#undo + 1] = to == from and { 'ZADD', key, digits(old), from } or { 'ZREM', key, to }
  if scores and redis.call('ZADD', scores, digits(new), digits(new)) == 1 then
    undo[#undo + 1] = { 'ZREM', scores, digits(new) }
  end
  if from or ARGV[13 + 2 * i] == '0' then
    return
  end
  for _, one in ipairs({ key, scores }) do
    redis.call('PEXPIREAT', one, ARGV[13 + 2 * i])
  end
end

local function remove(i, to, _, from, old)
  local function take(key, element)
    redis.call('ZREM', key, element)
    undo[#undo + 1] = { 'ZADD', key, digits(old), element }
  end
  if from and to ~= from then
    take(KEYS[5 + i], from)
  end
  if from and is_dense and redis.call('ZCOUNT', KEYS[5 + i], digits(old), digits(old)) == 0 then
    take(KEYS[5 + rankings + i], digits(old))
  end
end

local answer

local function apply()
  local total = redis.call('ZCARD', KEYS[6])
  for at = first, #ARGV, 3 do
    local member = ARGV[at]
    local score = tonumber(ARGV[at + 1])
    local entry = entries[ARGV[at]]
    local previous = entry.score[1]
    local to = nil
    local moves = {}
    local parts = { entry.closed }
    if not previous and total >= tonumber(ARGV[11]) then
      return 'board_full'
    end
    for i = 1, rankings do
      local old = entry.score[i]
      local new = combined(entry.score[i], score)
      if math.abs(new) > 9007199254740991 then
        return 'score_range ' .. (at - first) / 3
      end
      if new ~= old then
        to = to or new_element(member)
        moves[#moves + 1] = { i, to, new, old and (entry.element[i] or member), old }
        entry.score[i], entry.element[i] = new, to
      end
      parts[i + 1] = digits(new) .. ' ' .. string.sub(entry.element[i] or '', 1, 16) .. ' ' .. ARGV[12 + 2 * i] .. ';'
    end
    for _, move in ipairs(moves) do
      add(unpack(move, 1, 5))
    end
    if to and sequenced then
      entry.record = record(member, entry.record, table.concat(parts))
    end
    for _, move in ipairs(moves) do
      remove(unpack(move, 1, 5))
    end
    local is_worse = score > entry.score[1]
    local is_better = not previous or score < previous
    local is_kept = ARGV[8] == 'best' and is_worse or ARGV[8] == 'keep' or ARGV[8] == 'add'
    if ARGV[at + 2] ~= '' and (not is_kept or ARGV[8] ~= 'best' and redis.call('HEXISTS', KEYS[3], member) == 0) then
      metadata[#metadata + 1], metadata[#metadata + 2] = member, ARGV[at + 2]
    end
    local stored = digits(entry.score[1])
    local ahead = nil
    if ARGV[10] ~= 'ordinal' then
      ahead = redis.call('ZCOUNT', KEYS[is_dense and 6 + rankings or 6], '-inf', '(' .. stored)
    else
      ahead = redis.call('ZRANK', KEYS[6], entry.element[1] or member)
    end
    total = total + (previous and 0 or 1)
    local applied = (ARGV[8] ~= 'best' or is_better) and 1 or 0
    results[#results + 1] =
      table.concat({ applied, previous and digits(previous) or 'n', stored, ahead + 1, total }, ' ')
  end
  answer = finish('done ' .. ARGV[13] .. ' ' .. table.concat(results, ';'), ARGV[3])
  full = 'board_full metadata'
  if #metadata > 0 then
    redis.call('HSET', KEYS[3], '\255', revision, unpack(metadata))
  end
end

local is_run, refusal = pcall(apply)
if is_run and answer then
  return answer
end
if answer then
  redis.call('DEL', KEYS[1])
end
for i = #undo, 1, -1 do
  redis.call(unpack(undo[i]))
end
if is_run then
  return finish(refusal, ARGV[4])
end
refusal = type(refusal) == 'table' and refusal.err or refusal
if string.find(refusal, 'record size', 1, true) then
  return finish(full, ARGV[4])
end
redis.call('DEL', KEYS[1])
return redis.error_reply('OOM ' .. refusal)

#!lua flags=allow-key-locking
-- Submits scores to a board and its windows, all or none, and returns the rank of each.
--
-- KEYS[1]     operation (string): `<fingerprint> <nonce>@<revision of the board> <result>`
-- KEYS[2]     board (string): the board's configuration
-- KEYS[3]     metadata (hash): each member's metadata
-- KEYS[4]     members (hash): each member's scores and tiebreakers
-- KEYS[5]     sequence (string): the last reserved tiebreaker
-- KEYS[6..]   rankings: all-time, then the windows. With dense ranks, the scores of each ranking follow
-- ARGV[1]     board config as cached by the Worker, or a placeholder if it has none (a guess, see adopt-board.lua)
-- ARGV[2]     expires_at_ms: deadline after which the call is rejected
-- ARGV[3]     result_until_ms: when the stored result expires
-- ARGV[4]     rejection_until_ms: when a stored rejection expires
-- ARGV[5]     fingerprint: distinguishes different requests with the same idempotency key
-- ARGV[6]     nonce: unique to this request, so that a retry recognizes its own result
-- ARGV[7]     the current day according to the Worker: `<from_ms> <until_ms>`
-- ARGV[8]     mode: how a score combines with the existing one: 'best', 'set' or 'increment'. Restores also use 'keep',
--             which leaves an existing score alone, and 'add', which increments. Neither replaces stored metadata
-- ARGV[9]     tie: how equal scores are ordered
-- ARGV[10]    rank mode: 'ordinal', 'competition' or 'dense'
-- ARGV[11]    members_max
-- ARGV[12]    other rankings whose parts must stay in a member's record: ` id id `
-- ARGV[13]    order: 'asc' or 'desc'
-- ARGV[14..]  per ranking: id, expires_at_ms (0 for never). Then per score: member, stored score, metadata or ''
--
-- Returns { 'result', text, replayed, the stored config if ARGV[1] was a placeholder } (submit-script.ts describes the
--   text), or an OOM error if the store is full; or, without any change, { 'mismatch' }, { 'stale', board },
--   { 'expired', now } or { 'day', now }.
-- Retry: returns the stored result. After the board was reset or deleted, it counts as a new submit.
--
-- TTLs: the operation lives until result_until_ms (rejection_until_ms if rejected) and a window until its
-- expires_at_ms. The other keys have none.
--
-- A record in `members` is `<score> <place> <ranking id>;...`, with one part per ranking. A place is a tiebreaker: a
-- unique sequence number that orders equal scores. entries.ts describes the elements. No member can be named `\255`,
-- which is not valid UTF-8. That field holds `<last place used> <revision>` in `members` and `<revision>` in
-- `metadata`.
--
-- Needs from clock.lua: now_ms
-- Needs from adopt-board.lua: adopt

local operation_key = KEYS[1]
local board_key = KEYS[2]
local metadata_key = KEYS[3]
local members_key = KEYS[4]
local sequence_key = KEYS[5]
local cached_board = ARGV[1]
local expires_at_ms = ARGV[2]
local result_until_ms = ARGV[3]
local rejection_until_ms = ARGV[4]
local fingerprint = ARGV[5]
local nonce = ARGV[6]
local day = ARGV[7]

local recorded, board, sequence = unpack(redis.call('MGET', operation_key, board_key, sequence_key))
if recorded and board then
  local recorded_fingerprint, recorded_nonce, revision, result = string.match(recorded, '^(%S+) ([^%s@]+)@?(%S*) (.*)$')
  local is_retry = recorded_nonce == nonce
  local is_same_board = revision == string.match(board, '^%S+')
  if revision == '' then
    -- An older version (543c6cd) stored no revision. Such a result belongs to this board unless it predates the
    -- timestamp at the end of the board's revision.
    local written_at_ms = 2 * expires_at_ms - result_until_ms + redis.call('PTTL', operation_key)
    is_same_board = written_at_ms >= tonumber(string.match(board, '^%S+%-(%d+) ') or 0)
  end
  if is_same_board and recorded_fingerprint ~= fingerprint then
    return { 'mismatch' }
  end
  if is_same_board or is_retry then
    return { 'result', result, is_retry and 0 or 1 }
  end
end
local is_adopted = board ~= cached_board and adopt(cached_board, board)
if board ~= cached_board and not is_adopted then
  return { 'stale', board }
end
local now = now_ms()
if now > tonumber(expires_at_ms) then
  return { 'expired', now }
end
local day_from_ms, day_until_ms = string.match(day, '(%d+) (%d+)')
if now < tonumber(day_from_ms) or now >= tonumber(day_until_ms) then
  return { 'day', now }
end

-- Read these after adopt, which may have replaced KEYS and ARGV.
local all_time_key = KEYS[6]
local mode = ARGV[8]
local tie = ARGV[9]
local rank_mode = ARGV[10]
local members_max = tonumber(ARGV[11])
local retained_ids = ARGV[12]
local order = ARGV[13]

local revision = string.match(board, '^%S+')

local function finish(result, until_ms)
  redis.call('SET', operation_key, fingerprint .. ' ' .. nonce .. '@' .. revision .. ' ' .. result, 'PXAT', until_ms)
  return { 'result', result, 0, is_adopted and board }
end

local is_dense = rank_mode == 'dense'
local ranking_count = (#KEYS - 5) / (is_dense and 2 or 1)
local is_sequenced = tie ~= 'member'
local ranking_index = {}
for i = 1, ranking_count do
  ranking_index[ARGV[12 + 2 * i]] = i
end
local first_score = 14 + 2 * ranking_count
local members = {}
local entries = {}
for at = first_score, #ARGV, 3 do
  members[#members + 1] = ARGV[at]
end
local records = is_sequenced and redis.call('HMGET', members_key, '\255', unpack(members)) or {}
for n, member in ipairs(members) do
  local entry = { score = {}, element = {}, retained = '', record = records[n + 1] }
  for part, score, place, id in string.gmatch(entry.record or '', '((%S+) (%S+) ([^;]+);)') do
    local i = ranking_index[id]
    if i then
      entry.score[i], entry.element[i] = tonumber(score), place .. ':' .. member
    elseif string.find(retained_ids, ' ' .. id .. ' ', 1, true) then
      entry.retained = entry.retained .. part
    end
  end
  entries[member] = entry
end
for i = 1, is_sequenced and 0 or ranking_count do
  for n, score in ipairs(redis.call('ZMSCORE', KEYS[5 + i], unpack(members))) do
    entries[members[n]].score[i] = score and score + 0 or nil -- gopher-lua's tonumber rejects 1e+15
  end
end

-- Places (tiebreakers) are reserved in blocks of 1,000, and the sequence key holds the last one reserved. An older
-- version (543c6cd) reserved them one at a time, so if the sequence is not a multiple of 1,000, the rest of that block
-- is skipped.
local reserved = tonumber(sequence or 0)
local used = tonumber(string.match(records[1] or '0', '^%d+'))

local function new_element(member)
  if not is_sequenced then
    return member
  end
  if reserved % 1000 ~= 0 or used >= reserved or used <= reserved - 1000 then
    used = math.ceil(reserved / 1000) * 1000
    reserved = used + 1000
    redis.call('SET', sequence_key, string.format('%.0f', reserved))
  end
  used = used + 1
  return string.format('%016.0f:', tie == 'earliest' and used or 9007199254740991 - used) .. member
end

-- Apply the scores in order. If one is rejected, or the store is full, all earlier writes are undone.
--
-- The result is stored before the metadata, which needs the most space. That way a retry is not applied twice, even on
-- a store that aborts the whole script when it rejects a write. A full store may also reject restoring an old entry, so
-- that entry is only deleted after the new one and the record are stored.
local undo = {}
local metadata = {}
local results = {}
local full_reason = 'board_full'

local function format_integer(number)
  return string.format('%.0f', number)
end

local function combine(old, score)
  if not old or mode == 'set' then
    return score
  end
  return mode == 'keep' and old or mode == 'best' and math.min(old, score) or old + score
end

local function store_record(member, before, after)
  redis.call('HSET', members_key, member, after, '\255', format_integer(used) .. ' ' .. revision)
  undo[#undo + 1] = before and { 'HSET', members_key, member, before } or { 'HDEL', members_key, member }
  return after
end

-- A move in ranking i replaces the element `from` (score `old`) with the element `to` (score `new`).
local function add(i, to, new, from, old)
  local key, scores_key = KEYS[5 + i], KEYS[5 + ranking_count + i]
  redis.call('ZADD', key, format_integer(new), to)
  undo[#undo + 1] = to == from and { 'ZADD', key, format_integer(old), from } or { 'ZREM', key, to }
  if scores_key and redis.call('ZADD', scores_key, format_integer(new), format_integer(new)) == 1 then
    undo[#undo + 1] = { 'ZREM', scores_key, format_integer(new) }
  end
  if from or ARGV[13 + 2 * i] == '0' then
    return
  end
  for _, expiring_key in ipairs({ key, scores_key }) do
    redis.call('PEXPIREAT', expiring_key, ARGV[13 + 2 * i])
  end
end

local function remove(i, to, _, from, old)
  local function remove_element(key, element)
    redis.call('ZREM', key, element)
    undo[#undo + 1] = { 'ZADD', key, format_integer(old), element }
  end
  if from and to ~= from then
    remove_element(KEYS[5 + i], from)
  end
  if from and is_dense and redis.call('ZCOUNT', KEYS[5 + i], format_integer(old), format_integer(old)) == 0 then
    remove_element(KEYS[5 + ranking_count + i], format_integer(old))
  end
end

local result

local function apply()
  local total = redis.call('ZCARD', all_time_key)
  for at = first_score, #ARGV, 3 do
    local member = ARGV[at]
    local score = tonumber(ARGV[at + 1])
    local new_metadata = ARGV[at + 2]
    local entry = entries[member]
    local previous = entry.score[1]
    local to = nil
    local moves = {}
    local parts = { entry.retained }
    if not previous and total >= members_max then
      return 'board_full'
    end
    for i = 1, ranking_count do
      local old = entry.score[i]
      local new = combine(entry.score[i], score)
      if math.abs(new) > 9007199254740991 then
        return 'score_range ' .. (at - first_score) / 3
      end
      if new ~= old then
        to = to or new_element(member)
        moves[#moves + 1] = { i, to, new, old and (entry.element[i] or member), old }
        entry.score[i], entry.element[i] = new, to
      end
      local place = string.sub(entry.element[i] or '', 1, 16)
      parts[i + 1] = format_integer(new) .. ' ' .. place .. ' ' .. ARGV[12 + 2 * i] .. ';'
    end
    for _, move in ipairs(moves) do
      add(unpack(move, 1, 5))
    end
    if to and is_sequenced then
      entry.record = store_record(member, entry.record, table.concat(parts))
    end
    for _, move in ipairs(moves) do
      remove(unpack(move, 1, 5))
    end
    local is_worse = score > entry.score[1]
    local is_better = not previous or score < previous
    local keeps_metadata = mode == 'best' and is_worse or mode == 'keep' or mode == 'add'
    if
      new_metadata ~= '' and (not keeps_metadata or mode ~= 'best' and redis.call('HEXISTS', metadata_key, member) == 0)
    then
      metadata[#metadata + 1], metadata[#metadata + 2] = member, new_metadata
    end
    local stored = format_integer(entry.score[1])
    local ahead = nil
    if rank_mode ~= 'ordinal' then
      ahead = redis.call('ZCOUNT', is_dense and KEYS[6 + ranking_count] or all_time_key, '-inf', '(' .. stored)
    else
      ahead = redis.call('ZRANK', all_time_key, entry.element[1] or member)
    end
    total = total + (previous and 0 or 1)
    local applied = (mode ~= 'best' or is_better) and 1 or 0
    results[#results + 1] =
      table.concat({ applied, previous and format_integer(previous) or 'n', stored, ahead + 1, total }, ' ')
  end
  result = finish('done ' .. order .. ' ' .. table.concat(results, ';'), result_until_ms)
  full_reason = 'board_full metadata'
  if #metadata > 0 then
    redis.call('HSET', metadata_key, '\255', revision, unpack(metadata))
  end
end

local succeeded, rejection = pcall(apply)
if succeeded and result then
  return result
end
if result then
  redis.call('DEL', operation_key)
end
for i = #undo, 1, -1 do
  redis.call(unpack(undo[i]))
end
if succeeded then
  return finish(rejection, rejection_until_ms)
end
rejection = type(rejection) == 'table' and rejection.err or rejection
if string.find(rejection, 'record size', 1, true) then
  return finish(full_reason, rejection_until_ms)
end
redis.call('DEL', operation_key)
return redis.error_reply('OOM ' .. rejection)

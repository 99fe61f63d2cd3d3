#!lua flags=allow-key-locking
-- Submits scores to a board and its windows, all or none, and answers the rank of each. apply-scores.lua is the second half.
--
-- KEYS[1] operation  string: `<fingerprint> <nonce>@<revision of the board> <answer>`
-- KEYS[2] board  [3] metadata  [4] members  [5] sequence  [6..] rankings: all time, then windows; with dense ranks then the scores of each
-- ARGV[1] board as the Worker has it cached  [2] expires_at_ms  [3] answer_until_ms  [4] refusal_until_ms  [5] fingerprint
--   [6] nonce  [7] day: `<from_ms> <until_ms>`  [8] mode  [9] tie  [10] rank mode  [11] members_max  [12] ` id id `: other rankings to keep
--   [13] order; then for each ranking: id, expires_at_ms (0: never); then for each score: member, stored score, metadata or ''
-- TTLs: the operation until answer_until_ms (a refusal: refusal_until_ms), a window until its expires_at_ms, others none.
--
-- Returns { 'answer', text, replayed }, for the text see submit-result.ts; an error with the code OOM when the store is full; or
--   { 'mismatch' }, { 'stale', board }, { 'expired', now }, { 'day', now }. Then nothing was done.
--
-- A repeat finds its operation and gets the same answer. After the board was reset or deleted it is a new submit.
-- A record in members is `<score> <place> <id>;...`, with a part for each ranking. For elements see entries.ts.
-- No member is called `\255`, which is no UTF-8. This field has `<last place used> <revision>`, in metadata `<revision>`.
local seen = redis.call('MGET', KEYS[1], KEYS[2], KEYS[5])
if seen[1] and seen[2] then
  local mark, nonce, revision, answer = string.match(seen[1], '^(%S+) ([^%s@]+)@?(%S*) (.*)$')
  local is_own, is_known = nonce == ARGV[6], revision == string.match(seen[2], '^%S+')
  if revision == '' then
    -- An answer of version 543c6cd. It belongs to the board, unless it is older than the time at the end of the revision.
    local written = 2 * ARGV[2] - ARGV[3] + redis.call('PTTL', KEYS[1])
    is_known = written >= tonumber(string.match(seen[2], '^%S+%-(%d+) ') or 0)
  end
  if is_known and mark ~= ARGV[5] then return { 'mismatch' } end
  if is_known or is_own then return { 'answer', answer, is_own and 0 or 1 } end
end
if seen[2] ~= ARGV[1] then return { 'stale', seen[2] } end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then return { 'expired', now } end
local day_from_ms, day_until_ms = string.match(ARGV[7], '(%d+) (%d+)')
if now < tonumber(day_from_ms) or now >= tonumber(day_until_ms) then return { 'day', now } end

local revision = string.match(ARGV[1], '^%S+')
local function finish(answer, until_ms)
  redis.call('SET', KEYS[1], ARGV[5] .. ' ' .. ARGV[6] .. '@' .. revision .. ' ' .. answer, 'PXAT', until_ms)
  return { 'answer', answer, 0 }
end

local is_dense = ARGV[10] == 'dense'
local rankings, sequenced, ranking_of = (#KEYS - 5) / (is_dense and 2 or 1), ARGV[9] ~= 'member', {}
for i = 1, rankings do ranking_of[ARGV[12 + 2 * i]] = i end
local first, members, entries = 14 + 2 * rankings, {}, {}
for at = first, #ARGV, 3 do members[#members + 1] = ARGV[at] end
local records = sequenced and redis.call('HMGET', KEYS[4], '\255', unpack(members)) or {}
for n, member in ipairs(members) do
  local entry = { score = {}, element = {}, closed = '', record = records[n + 1] }
  for part, score, place, id in string.gmatch(entry.record or '', '((%S+) (%S+) ([^;]+);)') do
    local i = ranking_of[id]
    if i then entry.score[i], entry.element[i] = tonumber(score), place .. ':' .. member
    elseif string.find(ARGV[12], ' ' .. id .. ' ', 1, true) then entry.closed = entry.closed .. part end
  end
  entries[member] = entry
end
for i = 1, sequenced and 0 or rankings do
  for n, score in ipairs(redis.call('ZMSCORE', KEYS[5 + i], unpack(members))) do
    entries[members[n]].score[i] = score and score + 0 or nil -- gopher-lua's tonumber rejects 1e+15
  end
end

-- A place is a number that was never used before. They are reserved by the thousand, and the sequence is the last one reserved.
-- Version 543c6cd reserves one at a time: when the sequence is no multiple of 1,000, the rest of the thousand is left out.
local reserved, used = tonumber(seen[3] or 0), tonumber(string.match(records[1] or '0', '^%d+'))
local function new_element(member)
  if not sequenced then return member end
  if reserved % 1000 ~= 0 or used >= reserved or used <= reserved - 1000 then
    used = math.ceil(reserved / 1000) * 1000
    reserved = used + 1000
    redis.call('SET', KEYS[5], string.format('%.0f', reserved))
  end
  used = used + 1
  return string.format('%016.0f:', ARGV[9] == 'earliest' and used or 9007199254740991 - used) .. member
end

#!lua flags=allow-key-locking
-- Submits scores to a board and its windows, all or none, and returns the rank of each.
--
-- KEYS[1]     operation (string): `<fingerprint> <nonce>@<revision of the board> <result>`
-- KEYS[2]     board (string): the board's configuration
-- KEYS[3]     metadata (hash): each member's metadata
-- KEYS[4]     members (hash): each member's scores and tiebreakers
-- KEYS[5]     sequence (string): the last reserved tiebreaker
-- KEYS[6..]   rankings: all-time, then the windows. With dense ranks, the scores of each ranking follow. Then
--             the metadata of each. Last, for each id in ARGV[12]: the ranking and its metadata
-- ARGV[1]     board config as cached by the Worker, or a placeholder if it has none (a guess, see adopt-board.lua)
-- ARGV[2]     expires_at_ms: deadline after which the call is rejected
-- ARGV[3]     result_until_ms: when the stored result expires
-- ARGV[4]     rejection_until_ms: when a stored rejection expires
-- ARGV[5]     fingerprint: distinguishes different requests with the same idempotency key
-- ARGV[6]     nonce: unique to this request, so that a retry recognizes its own result
-- ARGV[7]     the current day according to the Worker: `<from_ms> <until_ms>`
-- ARGV[8]     mode: how a score combines with the existing one: 'best', 'set' or 'increment'. Restores also use 'keep',
--             which leaves an existing score alone, and 'add', which increments. Neither replaces stored metadata.
--             A conditional restore appends the stored score that the member must have: 'set 120', or 'set n' for none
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
-- Needs from clock.lua: now_ms
-- Needs from tuples.lua: tuples
-- Needs from adopt-board.lua: adopt_board
-- Needs from submit-result.lua: all_or_nothing, replay, store_result
-- Needs from submit-members.lua: format_integer, read_members
-- Needs from submit-metadata.lua: plan_metadata, store_metadata
-- Needs from submit-rankings.lua: apply_moves, plan_moves, read_rank

local function decode_submit()
  local rank_mode = ARGV[10]
  local keys = { unpack(KEYS, 6) }
  local other_rankings = {}
  local last_key = #keys - 2 * select(2, string.gsub(ARGV[12], '%S+', ''))
  for id in string.gmatch(ARGV[12], '%S+') do
    local at = last_key + 2 * #other_rankings
    table.insert(other_rankings, { id = id, key = keys[at + 1], metadata_key = keys[at + 2] })
  end
  local ranking_count = last_key / (rank_mode == 'dense' and 3 or 2)
  local first_submission = 14 + 2 * ranking_count
  local rankings = {}
  for id, expires_at_ms in tuples(2, ARGV, 14, first_submission - 1) do
    local i = #rankings + 1
    rankings[i] = {
      id = id,
      key = keys[i],
      scores_key = rank_mode == 'dense' and keys[ranking_count + i] or nil,
      metadata_key = keys[last_key - ranking_count + i],
      expires_at_ms = expires_at_ms,
    }
  end
  local submissions = {}
  for member, score, metadata in tuples(3, ARGV, first_submission) do
    submissions[#submissions + 1] = { member = member, score = tonumber(score), metadata = metadata }
  end
  local day_from_ms, day_until_ms = string.match(ARGV[7], '(%d+) (%d+)')
  local mode, expected_score = string.match(ARGV[8], '(%S+) ?(%S*)')
  return {
    operation_key = KEYS[1],
    board_key = KEYS[2],
    metadata_key = KEYS[3],
    members_key = KEYS[4],
    sequence_key = KEYS[5],
    cached_board = ARGV[1],
    expires_at_ms = tonumber(ARGV[2]),
    result_until_ms = ARGV[3],
    rejection_until_ms = ARGV[4],
    fingerprint = ARGV[5],
    nonce = ARGV[6],
    day_from_ms = tonumber(day_from_ms),
    day_until_ms = tonumber(day_until_ms),
    mode = mode,
    expected_score = expected_score,
    tie = ARGV[9],
    rank_mode = rank_mode,
    members_max = tonumber(ARGV[11]),
    retained_ids = ARGV[12],
    order = ARGV[13],
    rankings = rankings,
    other_rankings = other_rankings,
    submissions = submissions,
    board_metadata = {},
    replaced_members = {},
    undo_log = {},
  }
end

local function is_applied(submit, previous, score)
  return submit.mode ~= 'best' or score ~= previous
end

-- A member that already has the new score meets the condition, so that the caller can retry.
local function meets_condition(submit, submission, previous)
  if submit.expected_score == '' or previous == submission.score then
    return true
  end
  return submit.expected_score == (previous and format_integer(previous) or 'n')
end

local function format_result(submit, previous, score, rank, total)
  local applied = is_applied(submit, previous, score) and 1 or 0
  return string.format('%d %s %.0f %d %d', applied, previous and format_integer(previous) or 'n', score, rank, total)
end

-- 1. A submit that has already run gets its original result.
local submit = decode_submit()
local recorded, board, sequence =
  unpack(redis.call('MGET', submit.operation_key, submit.board_key, submit.sequence_key))
submit.board = board
submit.revision = board and string.match(board, '^%S+')
local replayed = recorded and board and replay(submit, recorded)
if replayed then
  return replayed
end

-- 2. Check what the Worker assumed: the board's config, the deadline, and the day for which it chose the windows.
-- A Worker that has not cached the config sends a guess, which adopt_board replaces with the stored one.
if board ~= submit.cached_board and not adopt_board(submit, board) then
  return { 'stale', board }
end
local now = now_ms()
if now > submit.expires_at_ms then
  return { 'expired', now }
end
if now < submit.day_from_ms or now >= submit.day_until_ms then
  return { 'day', now }
end

local members, places = read_members(submit, sequence) -- places are the sequence numbers that break ties
return all_or_nothing(submit, function()
  -- 3. Combine each score with the member's old ones, move the member in every ranking, and read its all-time rank.
  local all_time = submit.rankings[1]
  local total = redis.call('ZCARD', all_time.key)
  local results = {}
  for n, submission in ipairs(submit.submissions) do
    local member = members[submission.member]
    local previous = member.scores[all_time.id]
    if not meets_condition(submit, submission, previous) then
      return nil, 'score_changed'
    end
    if not previous and total >= submit.members_max then
      return nil, 'board_full'
    end
    local moves = plan_moves(submit, places, member, submission.score)
    if not moves then
      return nil, 'score_range ' .. (n - 1)
    end
    apply_moves(submit, places, member, moves)
    total = total + (previous and 0 or 1)
    local score = member.scores[all_time.id]
    plan_metadata(submit, submission, member, moves, previous)
    results[n] = format_result(submit, previous, score, read_rank(submit, all_time, member), total)
  end

  -- 4. Store the result, and only then the metadata, which needs the most space. That way a retry is not applied twice,
  -- even on a store that aborts the whole script when it rejects a write.
  local result = 'done ' .. submit.order .. ' ' .. table.concat(results, ';')
  local reply = store_result(submit, result, submit.result_until_ms)
  store_metadata(submit, now)
  return reply
end)

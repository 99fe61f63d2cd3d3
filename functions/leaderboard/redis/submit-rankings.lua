#!lua flags=allow-key-locking
-- Fragment of submit.lua: moves a member in the rankings. A ranking is a sorted set in which lower scores are better
-- (score-encoding.ts). With dense ranks, a second sorted set, at scores_key, holds its distinct scores.
--
-- Needs from submit-result.lua: on_rollback
-- Needs from submit-members.lua: INTEGER_MAX, format_integer, new_element, store_record
-- Defines: apply_moves, plan_moves, read_rank

local function combine(mode, old, submitted)
  if not old or mode == 'set' then
    return submitted
  elseif mode == 'best' then
    return math.min(old, submitted)
  elseif mode == 'keep' then
    return old
  end
  return old + submitted
end

-- Gives `member` its new scores, and returns a move for each ranking in which the score changes. Returns nil if a score
-- would be out of range.
local function plan_moves(submit, places, member, submitted)
  local moves = {}
  local element = nil
  for _, ranking in ipairs(submit.rankings) do
    local old = member.scores[ranking.id]
    local new = combine(submit.mode, old, submitted)
    if math.abs(new) > INTEGER_MAX then
      return nil
    end
    if new ~= old then
      element = element or new_element(submit, places, member)
      moves[#moves + 1] = {
        ranking = ranking,
        old_element = member.elements[ranking.id],
        old_score = old and format_integer(old),
        element = element,
        score = format_integer(new),
      }
      member.scores[ranking.id] = new
      member.elements[ranking.id] = element
    end
  end
  return moves
end

local function add_new_element(submit, move)
  local key, scores_key = move.ranking.key, move.ranking.scores_key
  local is_rescored = move.element == move.old_element
  redis.call('ZADD', key, move.score, move.element)
  on_rollback(submit, is_rescored and { 'ZADD', key, move.old_score, move.element } or { 'ZREM', key, move.element })
  if scores_key and redis.call('ZADD', scores_key, move.score, move.score) == 1 then
    on_rollback(submit, { 'ZREM', scores_key, move.score })
  end
  -- A member that is new to a window may have created its keys.
  if not move.old_element and move.ranking.expires_at_ms ~= '0' then
    for _, window_key in ipairs({ key, scores_key }) do
      redis.call('PEXPIREAT', window_key, move.ranking.expires_at_ms)
    end
  end
end

local function remove_old_element(submit, move)
  local key, scores_key = move.ranking.key, move.ranking.scores_key
  if move.old_element ~= move.element then
    redis.call('ZREM', key, move.old_element)
    on_rollback(submit, { 'ZADD', key, move.old_score, move.old_element })
  end
  if scores_key and redis.call('ZCOUNT', key, move.old_score, move.old_score) == 0 then
    redis.call('ZREM', scores_key, move.old_score)
    on_rollback(submit, { 'ZADD', scores_key, move.old_score, move.old_score })
  end
end

-- A full store may reject restoring an old element, so that is removed only after everything new is stored.
local function apply_moves(submit, places, member, moves)
  for _, move in ipairs(moves) do
    add_new_element(submit, move)
  end
  if #moves > 0 and submit.tie ~= 'member' then
    store_record(submit, places, member)
  end
  for _, move in ipairs(moves) do
    if move.old_element then
      remove_old_element(submit, move)
    end
  end
end

-- Ordinal ranks count the elements ahead, competition ranks the better scores, and dense ranks the distinct ones.
local function read_rank(submit, ranking, member)
  if submit.rank_mode == 'ordinal' then
    return redis.call('ZRANK', ranking.key, member.elements[ranking.id]) + 1
  end
  local key = submit.rank_mode == 'dense' and ranking.scores_key or ranking.key
  return redis.call('ZCOUNT', key, '-inf', '(' .. format_integer(member.scores[ranking.id])) + 1
end

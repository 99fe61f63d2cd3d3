#!lua flags=allow-key-locking
-- Fragment of submit.lua: lets it run for a Worker that has not cached the board.
--
-- Such a Worker sends a guess: a placeholder config whose revision is `?` or `*`. With `?`, the stored board must have
-- the same definition as the guess. With `*`, the submit is written for a board with dense ranks, ascending order and
-- all three windows in UTC, and is narrowed down to the stored board. That fails for windows in another time zone,
-- which a script cannot compute.
--
-- Defines: adopt_board

local function narrow_to_board(submit, definition)
  local order, mode, tie, windows, rank_mode, zone =
    string.match(definition, '^[12] (%S+) (%S+) (%S+) (%S+) (%S+) ?(%S*)$')
  if not order or windows ~= '-' and zone ~= '' and zone ~= 'UTC' then
    return false
  end
  local rankings = {}
  for i, window in ipairs({ 'all-time', 'daily', 'weekly', 'monthly' }) do
    if window == 'all-time' or string.find(windows, window, 1, true) then
      local ranking = submit.rankings[i]
      ranking.scores_key = rank_mode == 'dense' and ranking.scores_key or nil
      rankings[#rankings + 1] = ranking
    end
  end
  for _, submission in ipairs(order == 'desc' and submit.submissions or {}) do
    submission.score = 0 - submission.score -- unary minus would turn 0 into -0
  end
  submit.rankings = rankings
  submit.mode = mode
  submit.tie = tie
  submit.rank_mode = rank_mode
  submit.order = order
  return true
end

-- Returns whether the submit was sent with a guess that the stored board can replace. If so, it now fits that board.
local function adopt_board(submit, board)
  local revision, guessed_definition = string.match(submit.cached_board, '^(%S+) %S+ (.*)$')
  local definition = string.match(board or '', '^%S+ %S+ (.*)$')
  if revision == '?' then
    return definition == guessed_definition
  end
  return revision == '*' and definition ~= nil and narrow_to_board(submit, definition)
end

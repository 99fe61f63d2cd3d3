#!lua flags=allow-key-locking
-- Fragment of submit.lua: stores the metadata that came with the scores.
--
-- The board's metadata hash has each member's metadata for the all-time ranking. Unless the board adds scores up, a
-- window's score is a run of its own, so the window has a hash too: member to `<stored score> <metadata>`. That applies
-- only while the member has this score, and expires with the window. The field `\254` in the board's hash says that a
-- window may have one, so that other boards pay nothing for it.
--
-- A window's score without an entry shows the all-time metadata. Before a later run replaces that, the score gets an
-- entry with what it has shown so far, which is empty if there was none.
--
-- Needs from submit-result.lua: on_rollback
-- Needs from submit-members.lua: REVISION_FIELD, format_integer
-- Defines: plan_metadata, store_metadata

local function has_own_metadata(submit, ranking)
  return ranking.id ~= 'all' and string.match(submit.board, '^%S+ %S+ %S+ %S+ (%S+)') ~= 'increment'
end

local function plan_entry(ranking, name, value)
  ranking.metadata = ranking.metadata or { names = {}, values = {} }
  if not ranking.metadata.values[name] then
    table.insert(ranking.metadata.names, name)
  end
  ranking.metadata.values[name] = value
end

-- Returns nil unless a window's entry belongs to this score.
local function metadata_of_score(entry, score)
  local entry_score, metadata = string.match(entry or '', '^(%S+) (.*)$')
  return entry_score == score and metadata or nil
end

-- A corrected score keeps the metadata of the score that it replaces.
local function corrected_metadata(ranking, name, old_score)
  local planned = ranking.metadata and ranking.metadata.values[name]
  return metadata_of_score(planned or redis.call('HGET', ranking.metadata_key, name), old_score)
end

-- With 'best', metadata belongs to the run that first reached the best score. A restore only adds metadata that is
-- missing.
local function replaces_board_metadata(submit, name, has_moved)
  if submit.mode == 'keep' or submit.mode == 'add' then
    return redis.call('HEXISTS', submit.metadata_key, name) == 0
  end
  return submit.mode ~= 'best' or has_moved
end

-- Decides where a submission's metadata goes, after `moves` have changed the member's scores. `previous` is the
-- member's earlier score in the first ranking.
local function plan_metadata(submit, submission, member, moves, previous)
  local move_by_id = {}
  for _, move in ipairs(moves) do
    move_by_id[move.ranking.id] = move
  end
  for i, ranking in ipairs(submit.rankings) do
    local move, metadata = move_by_id[ranking.id], submission.metadata ~= '' and submission.metadata
    if has_own_metadata(submit, ranking) then
      -- Only a restore has a window as its first ranking.
      if not metadata and i == 1 and submit.mode == 'set' and move and move.old_score then
        metadata = corrected_metadata(ranking, member.name, move.old_score)
      end
      if metadata and (move or submit.mode == 'set') then
        plan_entry(ranking, member.name, format_integer(member.scores[ranking.id]) .. ' ' .. metadata)
      end
    elseif i == 1 and metadata and replaces_board_metadata(submit, member.name, move ~= nil) then
      table.insert(submit.board_metadata, member.name)
      table.insert(submit.board_metadata, metadata)
      if previous and (submit.mode == 'best' or submit.mode == 'set') then
        table.insert(submit.replaced_members, { member = member, metadata = metadata })
      end
    end
  end
end

-- Returns the stored score of a member in a window, or nil.
local function window_score(submit, ranking, member)
  local score = member.scores[ranking.id]
  if not score and submit.tie == 'member' then
    score = redis.call('ZSCORE', ranking.key, member.name)
  end
  for retained_score, id in string.gmatch(member.retained_parts or '', '(%S+) %S+ ([^;]+);') do
    score = id == ranking.id and retained_score or score
  end
  return score and format_integer(score + 0) or nil
end

local function keep_shown_metadata(submit, ranking, member, shown)
  local is_planned = ranking.metadata and ranking.metadata.values[member.name]
  local score = not is_planned and window_score(submit, ranking, member)
  if score and not metadata_of_score(redis.call('HGET', ranking.metadata_key, member.name), score) then
    plan_entry(ranking, member.name, score .. ' ' .. shown)
  end
end

-- Lets the windows' scores keep the all-time metadata that this submit replaces.
local function plan_kept_metadata(submit, windows)
  for _, replaced in ipairs(#windows > 0 and submit.replaced_members or {}) do
    local shown = redis.call('HGET', submit.metadata_key, replaced.member.name) or ''
    for _, ranking in ipairs(shown ~= replaced.metadata and windows or {}) do
      keep_shown_metadata(submit, ranking, replaced.member, shown)
    end
  end
end

local function store_window_metadata(submit, ranking, now)
  local key, names = ranking.metadata_key, ranking.metadata.names
  local old_values = redis.call('HMGET', key, unpack(names))
  local fields = {}
  for _, name in ipairs(names) do
    table.insert(fields, name)
    table.insert(fields, ranking.metadata.values[name])
  end
  redis.call('HSET', key, unpack(fields))
  for n, name in ipairs(names) do
    on_rollback(
      submit,
      old_values[n] and { 'HSET', key, name, old_values[n], may_fail = true } or { 'HDEL', key, name }
    )
  end
  if not old_values[1] then
    local expires_at_ms = ranking.expires_at_ms or format_integer(now + redis.call('PTTL', ranking.key))
    redis.call('PEXPIREAT', key, expires_at_ms)
  end
end

-- The board's hash is written last, so that write never has to be undone.
local function store_metadata(submit, now)
  local fields = submit.board_metadata
  local windows = {}
  for _, rankings in ipairs({ submit.rankings, submit.other_rankings }) do
    for _, ranking in ipairs(rankings) do
      if has_own_metadata(submit, ranking) then
        table.insert(windows, ranking)
      end
    end
  end
  plan_kept_metadata(submit, windows)
  local has_window_metadata = false
  for _, ranking in ipairs(windows) do
    if ranking.metadata then
      store_window_metadata(submit, ranking, now)
      has_window_metadata = true
    end
  end
  if has_window_metadata then
    table.insert(fields, '\254')
    table.insert(fields, '1')
  end
  if #fields > 0 then
    redis.call('HSET', submit.metadata_key, REVISION_FIELD, submit.revision, unpack(fields))
  end
end

#!lua flags=allow-key-locking
-- Fragment of submit.lua: stores the metadata that came with the scores.
--
-- The board's metadata hash has each member's metadata for the all-time ranking. Unless the board adds scores up, a
-- window's score is a run of its own, so the window has a hash too: member to `<stored score> <metadata>`. That applies
-- only while the member has this score, and expires with the window. The field `\254` in the board's hash says that a
-- window may have one, so that other boards pay nothing for it.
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

-- A corrected score keeps the metadata of the score that it replaces.
local function corrected_metadata(ranking, name, old_score)
  local planned = ranking.metadata and ranking.metadata.values[name]
  local stored = planned or redis.call('HGET', ranking.metadata_key, name) or ''
  local score, metadata = string.match(stored, '^(%S+) (.*)$')
  return score == old_score and metadata or ''
end

-- With 'best', metadata belongs to the run that first reached the best score. A restore only adds metadata that is
-- missing.
local function replaces_board_metadata(submit, name, has_moved)
  if submit.mode == 'keep' or submit.mode == 'add' then
    return redis.call('HEXISTS', submit.metadata_key, name) == 0
  end
  return submit.mode ~= 'best' or has_moved
end

-- Decides where a submission's metadata goes, after `moves` have changed the member's scores.
local function plan_metadata(submit, submission, member, moves)
  local move_by_id = {}
  for _, move in ipairs(moves) do
    move_by_id[move.ranking.id] = move
  end
  for i, ranking in ipairs(submit.rankings) do
    local move, metadata = move_by_id[ranking.id], submission.metadata
    if has_own_metadata(submit, ranking) then
      -- Only a restore has a window as its first ranking.
      if metadata == '' and i == 1 and submit.mode == 'set' and move and move.old_score then
        metadata = corrected_metadata(ranking, member.name, move.old_score)
      end
      if metadata ~= '' and (move or submit.mode == 'set') then
        plan_entry(ranking, member.name, format_integer(member.scores[ranking.id]) .. ' ' .. metadata)
      end
    elseif i == 1 and metadata ~= '' and replaces_board_metadata(submit, member.name, move ~= nil) then
      table.insert(submit.board_metadata, member.name)
      table.insert(submit.board_metadata, metadata)
    end
  end
end

local function store_window_metadata(submit, ranking)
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
    redis.call('PEXPIREAT', key, ranking.expires_at_ms)
  end
end

-- The board's hash is written last, so that write never has to be undone.
local function store_metadata(submit)
  local fields = submit.board_metadata
  local has_window_metadata = false
  for _, ranking in ipairs(submit.rankings) do
    if ranking.metadata then
      store_window_metadata(submit, ranking)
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

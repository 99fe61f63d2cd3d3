#!lua flags=allow-key-locking
-- Fragment of submit.lua: applies a submit once, and completely or not at all.
--
-- Defines: all_or_nothing, on_rollback, replay, store_result

-- Returns the reply to a submit whose idempotency key has a stored result, or nil if that was for an earlier board.
local function replay(submit, recorded)
  local fingerprint, nonce, revision, result = string.match(recorded, '^(%S+) ([^%s@]+)@?(%S*) (.*)$')
  local is_retry = nonce == submit.nonce
  local is_same_board = revision == submit.revision
  if revision == '' then
    -- A result of format 1 has no revision. It belongs to this board unless it predates the timestamp at the
    -- end of the board's revision.
    local age_ms = submit.result_until_ms - submit.expires_at_ms - redis.call('PTTL', submit.operation_key)
    is_same_board = submit.expires_at_ms - age_ms >= tonumber(string.match(submit.revision, '.%-(%d+)$') or 0)
  end
  if is_same_board and fingerprint ~= submit.fingerprint then
    return { 'mismatch' }
  end
  return (is_same_board or is_retry) and { 'result', result, is_retry and 0 or 1 } or nil
end

-- Registers the command that undoes a write. With `may_fail`, a full store may reject it without stopping the others.
local function on_rollback(submit, command)
  submit.undo_log[#submit.undo_log + 1] = command
end

-- Stores the result for retries, and returns the reply.
local function store_result(submit, result, until_ms)
  local recorded = submit.fingerprint .. ' ' .. submit.nonce .. '@' .. submit.revision .. ' ' .. result
  redis.call('SET', submit.operation_key, recorded, 'PXAT', until_ms)
  submit.has_result = true
  return { 'result', result, 0, submit.board ~= submit.cached_board and submit.board }
end

-- Runs `apply`, which returns a reply, or nil and the reason for a rejection. Redis has no rollback, so after a
-- rejection, or if the store is full, this undoes the writes in reverse order.
local function all_or_nothing(submit, apply)
  local succeeded, outcome, rejection = pcall(apply)
  if succeeded and outcome then
    return outcome
  end
  if submit.has_result then
    redis.call('DEL', submit.operation_key)
  end
  for i = #submit.undo_log, 1, -1 do
    local call = submit.undo_log[i].may_fail and redis.pcall or redis.call
    call(unpack(submit.undo_log[i]))
  end
  if not succeeded then
    local error_text = type(outcome) == 'table' and outcome.err or outcome
    if not string.find(error_text, 'record size', 1, true) then
      redis.call('DEL', submit.operation_key)
      return redis.error_reply('OOM ' .. error_text)
    end
    -- One key has reached its size limit. Only the metadata is written after the result.
    rejection = submit.has_result and 'board_full metadata' or 'board_full'
  end
  return store_result(submit, rejection, submit.rejection_until_ms)
end

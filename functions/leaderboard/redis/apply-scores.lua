#!lua flags=allow-key-locking
-- The second half of submit.lua, with its KEYS, ARGV and functions: applies the scores one after another. When one of them
-- is refused, or the store has no room for a write, everything that was written before is undone.
--
-- The answer is stored before the metadata, which needs the most room. So where a store ends the whole script when it
-- refuses a write, a repeat does not count twice.
-- A full store may refuse to take an old entry back. So that is deleted only when the new one and the record are stored.
local undo, metadata, results, full = {}, {}, {}, 'board_full'
local function digits(number) return string.format('%.0f', number) end
local function combined(old, score)
  if not old or ARGV[8] == 'set' then return score end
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
  if scores and redis.call('ZADD', scores, digits(new), digits(new)) == 1 then undo[#undo + 1] = { 'ZREM', scores, digits(new) } end
  if from or ARGV[13 + 2 * i] == '0' then return end
  for _, one in ipairs({ key, scores }) do redis.call('PEXPIREAT', one, ARGV[13 + 2 * i]) end
end
local function remove(i, to, _, from, old)
  local function take(key, element)
    redis.call('ZREM', key, element)
    undo[#undo + 1] = { 'ZADD', key, digits(old), element }
  end
  if from and to ~= from then take(KEYS[5 + i], from) end
  if from and is_dense and redis.call('ZCOUNT', KEYS[5 + i], digits(old), digits(old)) == 0 then take(KEYS[5 + rankings + i], digits(old)) end
end

local answer
local function apply()
  local total = redis.call('ZCARD', KEYS[6])
  for at = first, #ARGV, 3 do
    local member, score, entry = ARGV[at], tonumber(ARGV[at + 1]), entries[ARGV[at]]
    local previous, to, moves, parts = entry.score[1], nil, {}, { entry.closed }
    if not previous and total >= tonumber(ARGV[11]) then return 'board_full' end
    for i = 1, rankings do
      local old, new = entry.score[i], combined(entry.score[i], score)
      if math.abs(new) > 9007199254740991 then return 'score_range ' .. (at - first) / 3 end
      if new ~= old then
        to = to or new_element(member)
        moves[#moves + 1] = { i, to, new, old and (entry.element[i] or member), old }
        entry.score[i], entry.element[i] = new, to
      end
      parts[i + 1] = digits(new) .. ' ' .. string.sub(entry.element[i] or '', 1, 16) .. ' ' .. ARGV[12 + 2 * i] .. ';'
    end
    for _, move in ipairs(moves) do add(unpack(move, 1, 5)) end
    if to and sequenced then entry.record = record(member, entry.record, table.concat(parts)) end
    for _, move in ipairs(moves) do remove(unpack(move, 1, 5)) end
    local is_worse, is_better = score > entry.score[1], not previous or score < previous
    local is_kept = ARGV[8] == 'best' and is_worse or ARGV[8] == 'keep' or ARGV[8] == 'add'
    if ARGV[at + 2] ~= '' and (not is_kept or ARGV[8] ~= 'best' and redis.call('HEXISTS', KEYS[3], member) == 0) then
      metadata[#metadata + 1], metadata[#metadata + 2] = member, ARGV[at + 2]
    end
    local stored, ahead = digits(entry.score[1]), nil
    if ARGV[10] ~= 'ordinal' then ahead = redis.call('ZCOUNT', KEYS[is_dense and 6 + rankings or 6], '-inf', '(' .. stored)
    else ahead = redis.call('ZRANK', KEYS[6], entry.element[1] or member) end
    total = total + (previous and 0 or 1)
    local applied = (ARGV[8] ~= 'best' or is_better) and 1 or 0
    results[#results + 1] = table.concat({ applied, previous and digits(previous) or 'n', stored, ahead + 1, total }, ' ')
  end
  answer = finish('done ' .. ARGV[13] .. ' ' .. table.concat(results, ';'), ARGV[3])
  full = 'board_full metadata'
  if #metadata > 0 then redis.call('HSET', KEYS[3], '\255', revision, unpack(metadata)) end
end
local is_run, refusal = pcall(apply)
if is_run and answer then return answer end
if answer then redis.call('DEL', KEYS[1]) end
for i = #undo, 1, -1 do redis.call(unpack(undo[i])) end
if is_run then return finish(refusal, ARGV[4]) end
refusal = type(refusal) == 'table' and refusal.err or refusal
if string.find(refusal, 'record size', 1, true) then return finish(full, ARGV[4]) end
redis.call('DEL', KEYS[1])
return redis.error_reply('OOM ' .. refusal)

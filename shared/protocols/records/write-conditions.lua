#!lua flags=allow-key-locking
-- Fragment: decides whether a write may change a record, exactly as write-conditions.ts does. `conditionalScript`
-- prepends it to a script.
--
-- ARGV[1]  expires_at_ms
-- ARGV[2]  kept_until_ms
-- ARGV[3]  operation id
-- ARGV[4]  operation body
-- ARGV[5]  operation nonce
-- ARGV[6]  condition, or `<condition> <lock> <number>` if the write has a fencing token
-- ARGV[7]  the version that the condition refers to
--
-- judge(version or false, ops or false) returns nil and the operations to save if the write should be applied.
-- Otherwise it returns a reply: { 'expired', now }, { 'answer', effect, version, replayed }, { 'mismatch' },
-- { 'too_many_ops' }, { 'stale_fence', highest }, { 'too_many_fences' }, or { 'refused', version } together with the
-- operations to save. 'answer' and 'refused' end with 1 if a write of the last minute may have been forgotten, else 0.
--
-- known(ops, effect, version) returns the operations to save, with this one added.
--
-- Defines: judge, known, now

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)

local function known(ops, effect, version)
  return ops .. table.concat({ ARGV[3], ARGV[4], ARGV[5], ARGV[2], effect, version or '' }, ',') .. ';'
end

local function condition_in(nonce)
  return string.match(nonce, '%..*')
end

local function judge(version, ops)
  local wanted, lock, fence = string.match(ARGV[6], '^(%a+) ?(%S*) ?(%d*)$')
  local met = wanted == 'none'
    or (wanted == 'exists' and version)
    or (wanted == 'absent' and not version)
    or (wanted == 'version' and version == ARGV[7])
  local live = {}
  local stored = 0
  local count = 0
  local open = 0
  local refusals = 0
  local repeatable = 0
  local answer = nil
  local over = {}
  local marks = 0
  local own = nil
  local highest = 0
  for op, id, body, nonce, until_ms, effect, at in
    string.gmatch(ops or '', '(([^,;]*),([^,;]*),([^,;]*),([^,;]*),([^,;]*),([^,;]*);)')
  do
    stored = stored + 1
    if tonumber(until_ms) >= now then
      if id == ARGV[3] and not answer then
        if body ~= ARGV[4] then
          return { 'mismatch' }
        end
        if effect ~= 'refused' or condition_in(nonce) == condition_in(ARGV[5]) then
          answer = { 'answer', effect, at, nonce == ARGV[5] and 0 or 1 }
        end
      end
      count = count + 1
      live[count] = op
      if body ~= '' then
        repeatable = repeatable + 1
      end
      if body ~= '' and until_ms - 59000 < now then
        over[#over + 1] = count
      elseif effect == 'refused' then
        refusals = refusals + 1
      else
        open = open + 1
      end
      if effect == 'fenced' then
        marks = marks + 1
        if id == lock then
          own, highest = count, tonumber(at)
        end
      end
    end
  end
  local may_have_forgotten = stored >= 63 and 1 or 0
  if answer then
    answer[5] = may_have_forgotten
    return answer
  end
  if now > tonumber(ARGV[1]) then
    return { 'expired', now }
  end
  for i = 1, math.min(repeatable - 63, #over) do
    live[over[i]] = ''
  end
  local used = met and open or refusals
  if used >= 256 then
    return { 'too_many_ops' }
  end
  if fence ~= '' then
    if highest > tonumber(fence) then
      return { 'stale_fence', highest }
    end
    if not own and marks >= 4 then
      return { 'too_many_fences' }
    end
  end
  if met then
    if fence == '' then
      return nil, table.concat(live)
    end
    if own then
      live[own] = ''
    end
    return nil, table.concat(live) .. lock .. ',,,9007199254740991,fenced,' .. fence .. ';'
  end
  return { 'refused', version or '', may_have_forgotten }, known(table.concat(live), 'refused', version)
end

#!lua flags=allow-key-locking
-- Decides whether a write may change a record, in the same way as `write-conditions.ts`. A library: `conditionalScript` puts it before a script.
-- ARGV[1] expires_at_ms  [2] kept_until_ms  [3] op id  [4] op body  [5] op nonce  [6] condition; if the write has a fencing
--   token: condition, lock and number with spaces between them  [7] the version that the condition names
-- judge(version or false, ops or false) returns nil and the writes to save if this write is to be applied. Otherwise it returns a
--   reply: { 'expired', now } | { 'answer', effect, version, replayed } | { 'mismatch' } | { 'too_many_ops' }
--   | { 'stale_fence', highest } | { 'too_many_fences' }, or { 'refused', version } and the writes to save.
-- known(ops, effect, version) returns the writes to save with this one added.
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local function known(ops, effect, version)
  return ops .. table.concat({ ARGV[3], ARGV[4], ARGV[5], ARGV[2], effect, version or '' }, ',') .. ';'
end
local function condition_in(nonce) return string.match(nonce, '%..*') end
local function judge(version, ops)
  local wanted, lock, fence = string.match(ARGV[6], '^(%a+) ?(%S*) ?(%d*)$')
  local met = wanted == 'none' or (wanted == 'exists' and version) or (wanted == 'absent' and not version)
    or (wanted == 'version' and version == ARGV[7])
  local live, count, refusals, over, marks, own, highest = {}, 0, 0, {}, 0, nil, 0
  for op, id, body, nonce, until_ms, effect, at in
    string.gmatch(ops or '', '(([^,;]*),([^,;]*),([^,;]*),([^,;]*),([^,;]*),([^,;]*);)') do
    if tonumber(until_ms) >= now then
      if id == ARGV[3] then
        if body ~= ARGV[4] then return { 'mismatch' } end
        if effect ~= 'refused' or condition_in(nonce) == condition_in(ARGV[5]) then
          return { 'answer', effect, at, nonce == ARGV[5] and 0 or 1 }
        end
      end
      count = count + 1
      if effect == 'refused' then refusals = refusals + 1 end
      live[count] = op
      if body ~= '' and until_ms - 59000 < now then over[#over + 1] = count end
      if effect == 'fenced' then
        marks = marks + 1
        if id == lock then own, highest = count, tonumber(at) end
      end
    end
  end
  if now > tonumber(ARGV[1]) then return { 'expired', now } end
  local excess = math.min(count - 63, #over)
  for i = 1, excess do
    if string.find(live[over[i]], ',refused,', 1, true) then refusals = refusals - 1 end
    live[over[i]] = ''
  end
  local used = met and count - math.max(0, excess) - refusals or refusals
  if used >= 256 then return { 'too_many_ops' } end
  if fence ~= '' then
    if highest > tonumber(fence) then return { 'stale_fence', highest } end
    if not own and marks >= 4 then return { 'too_many_fences' } end
  end
  if met then
    if fence == '' then return nil, table.concat(live) end
    if own then live[own] = '' end
    return nil, table.concat(live) .. lock .. ',,,9007199254740991,fenced,' .. fence .. ';'
  end
  return { 'refused', version or '' }, known(table.concat(live), 'refused', version)
end

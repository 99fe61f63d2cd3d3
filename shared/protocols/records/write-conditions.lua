#!lua flags=allow-key-locking
-- Fragment: decides whether a write may change a record, exactly as write-conditions.ts does. `conditionalScript`
-- prepends it to a script.
--
-- ARGV[1]  expires_at_ms: deadline after which the call is rejected
-- ARGV[2]  retain_until_ms
-- ARGV[3]  operation id
-- ARGV[4]  operation body: a hash of the request's body, or '' without an idempotency key
-- ARGV[5]  operation nonce
-- ARGV[6]  condition, or `<condition> <lock> <number>` if the write has a fencing token
-- ARGV[7]  the version that the condition refers to
--
-- evaluate_write(version or false, ops or false) returns nil and the operations to save if the write should be applied.
-- Otherwise it returns a reply: { 'expired', now }, { 'result', effect, version, replayed }, { 'mismatch' },
-- { 'too_many_ops' }, { 'stale_fence', highest }, { 'too_many_fences' }, or { 'refused', version } together with the
-- operations to save. 'result' and 'refused' end with -1 if no write from the last minute has been evicted from `ops`.
-- If one may have been, they end with the number of milliseconds for which that is ruled out.
--
-- append_operation(ops, effect, version) returns the operations to save, with this one added.
--
-- Needs from clock.lua: now_ms
-- Defines: append_operation, evaluate_write, now, operation_body

local expires_at_ms = tonumber(ARGV[1])
local retain_until_ms = ARGV[2]
local operation_id = ARGV[3]
local operation_body = ARGV[4]
local operation_nonce = ARGV[5]
local condition = ARGV[6]
local expected_version = ARGV[7]

-- write-conditions.ts explains these constants.
local OPS_MAX = 256
local DEDUP_ENTRIES_MAX = 64
local FENCES_MAX = 4
local PROBE_VERSION = '~'

local now = now_ms()

local function append_operation(ops, effect, version)
  return ops
    .. table.concat({ operation_id, operation_body, operation_nonce, retain_until_ms, effect, version or '' }, ',')
    .. ';'
end

-- The nonce of a conditional write ends with a dot and a hash of the condition.
local function condition_suffix(nonce)
  return string.match(nonce, '%..*')
end

local function evaluate_write(version, ops)
  local kind, lock, fence = string.match(condition, '^(%a+) ?(%S*) ?(%d*)$')
  local is_met = kind == 'none'
    or (kind == 'exists' and version)
    or (kind == 'absent' and not version)
    or (kind == 'version' and version == expected_version)
  local live = {}
  local recent_count = 0
  local live_count = 0
  local active_count = 0
  local rejection_count = 0
  local keyed_count = 0
  local oldest_until_ms = now + 60000
  local replay = nil
  local evictable = {}
  local fence_count = 0
  local own_fence_index = nil
  local highest_fence = 0
  for op, id, body, nonce, until_text, effect, recorded_value in
    string.gmatch(ops or '', '(([^,;]*),([^,;]*),([^,;]*),([^,;]*),([^,;]*),([^,;]*);)')
  do
    local until_ms = tonumber(until_text)
    local is_live = until_ms >= now
    if is_live or (body == '' and until_ms + 59000 >= now) then
      recent_count = recent_count + 1
    end
    if is_live then
      if id == operation_id and not replay then
        if body ~= operation_body then
          return { 'mismatch' }
        end
        if effect ~= 'refused' or condition_suffix(nonce) == condition_suffix(operation_nonce) then
          replay = { 'result', effect, recorded_value, nonce == operation_nonce and 0 or 1 }
        end
      end
      live_count = live_count + 1
      live[live_count] = op
      if body ~= '' then
        keyed_count = keyed_count + 1
        if until_ms < oldest_until_ms then
          oldest_until_ms = until_ms
        end
      end
      -- An older write with an idempotency key can be evicted: no duplicate is still in flight, so only its caller
      -- could resend it.
      if body ~= '' and until_ms - 59000 < now then
        evictable[#evictable + 1] = live_count
      elseif effect == 'refused' then
        rejection_count = rejection_count + 1
      else
        active_count = active_count + 1
      end
      if effect == 'fenced' then
        fence_count = fence_count + 1
        if id == lock then
          own_fence_index, highest_fence = live_count, tonumber(recorded_value)
        end
      end
    end
  end
  local remembers_ms = recent_count >= DEDUP_ENTRIES_MAX - 1 and now + 60000 - oldest_until_ms or -1
  if replay then
    replay[5] = remembers_ms
    return replay
  end
  if now > expires_at_ms then
    return { 'expired', now }
  end
  -- A probe neither evicts other writes nor joins them, because the next probe relies on the oldest. Only an empty
  -- list takes it, so that a stored rejection always has an entry.
  local is_probe = expected_version == PROBE_VERSION
  local excess = is_probe and 0 or keyed_count - (DEDUP_ENTRIES_MAX - 1)
  for i = 1, math.min(excess, #evictable) do
    live[evictable[i]] = ''
  end
  local used = is_met and active_count or rejection_count
  if used >= OPS_MAX and not is_probe then
    return { 'too_many_ops' }
  end
  if fence ~= '' then
    if highest_fence > tonumber(fence) then
      return { 'stale_fence', highest_fence }
    end
    if not own_fence_index and fence_count >= FENCES_MAX then
      return { 'too_many_fences' }
    end
  end
  if is_met then
    if fence == '' then
      return nil, table.concat(live)
    end
    if own_fence_index then
      live[own_fence_index] = ''
    end
    return nil, table.concat(live) .. lock .. ',,,9007199254740991,fenced,' .. fence .. ';'
  end
  local retained = table.concat(live)
  if not is_probe or live_count == 0 then
    retained = append_operation(retained, 'refused', version)
  end
  return { 'refused', version or '', remembers_ms }, retained
end

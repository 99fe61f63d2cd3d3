#!lua flags=allow-key-locking
-- Fragment: decides whether a write may change a record, exactly as write-conditions.ts does. `conditionalScript`
-- prepends it to a script.
--
-- ARGV[1]  expires_at_ms: deadline after which the call is rejected
-- ARGV[2]  retain_until_ms
-- ARGV[3]  operation id
-- ARGV[4]  operation body: a hash of the request's body, or '' without an idempotency key
-- ARGV[5]  operation nonce
-- ARGV[6]  condition, or `<condition> <lock>,<lock>,... <number>` if the write has a fencing token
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
local FENCED_SPACES_MAX = 4
local FENCED_LOCKS_MAX = 8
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

-- The name under which a record stores the highest evicted token of this lock's space.
local function rest_of_space(lock)
  return (string.match(lock, '^[^/]*/') or '') .. '*'
end

local function fence_mark(lock, token)
  return lock .. ',,,9007199254740991,fenced,' .. token .. ';'
end

-- Returns a rejection, or nil. `marks` lists the record's tokens as { lock, token, index in the remembered writes }.
local function check_fence(locks, fence, marks)
  local rest = rest_of_space(locks)
  local tokens = {}
  local spaces = { [rest] = true }
  local space_count = 1
  for _, mark in ipairs(marks) do
    tokens[mark.lock] = tonumber(mark.token)
    local space = rest_of_space(mark.lock)
    if not spaces[space] then
      spaces[space] = true
      space_count = space_count + 1
    end
  end
  if space_count > FENCED_SPACES_MAX then
    return { 'too_many_fences' }
  end
  local highest = 0
  for lock in string.gmatch(locks, '[^,]+') do
    highest = math.max(highest, tokens[lock] or tokens[rest] or 0)
  end
  if highest > tonumber(fence) then
    return { 'stale_fence', highest }
  end
  return nil
end

-- Returns the operations to save: `live` with the token for each of `locks`, and without the locks that this evicts.
local function with_fence(locks, fence, marks, live)
  local rest = rest_of_space(locks)
  local is_held = {}
  local added = {}
  for lock in string.gmatch(locks, '[^,]+') do
    is_held[lock] = true
    added[#added + 1] = fence_mark(lock, fence)
  end
  local room = FENCED_LOCKS_MAX - #added
  -- Tokens stay text, because Lua would print a large number with an exponent.
  local highest_evicted = '0'
  for i = #marks, 1, -1 do
    local mark = marks[i]
    if is_held[mark.lock] then
      live[mark.index] = ''
    elseif rest_of_space(mark.lock) == rest then
      if mark.lock ~= rest and room > 0 then
        room = room - 1
      else
        live[mark.index] = ''
        if tonumber(mark.token) > tonumber(highest_evicted) then
          highest_evicted = mark.token
        end
      end
    end
  end
  local rest_mark = highest_evicted ~= '0' and fence_mark(rest, highest_evicted) or ''
  return table.concat(live) .. rest_mark .. table.concat(added)
end

local function evaluate_write(version, ops)
  local kind, locks, fence = string.match(condition, '^(%a+) ?(%S*) ?(%d*)$')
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
  local marks = {}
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
        marks[#marks + 1] = { lock = id, token = recorded_value, index = live_count }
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
  local fence_rejection = fence ~= '' and check_fence(locks, fence, marks)
  if fence_rejection then
    return fence_rejection
  end
  if is_met then
    if fence == '' then
      return nil, table.concat(live)
    end
    return nil, with_fence(locks, fence, marks, live)
  end
  local retained = table.concat(live)
  if not is_probe or live_count == 0 then
    retained = append_operation(retained, 'refused', version)
  end
  return { 'refused', version or '', remembers_ms }, retained
end

#!lua flags=allow-key-locking
-- Checks requests with the generic cell rate algorithm or against quotas. Charges all of them or none.
--
-- KEYS            for each check, its level (string) and that level's aliases: the caller's usage, see gcra-state.lua
-- ARGV[8i-7..8i]  of check i: revision, since, limit, window_ms, burst, periods of a quota or '', alias_count, cost
-- ARGV[8n+1]      ttl_ms_min: minimum TTL of a stored level
-- ARGV[8n+2]      mode: 1 to charge what is allowed, 0 to peek, `<id> <ttl_ms>` to reserve it
--
-- Returns { 'judged', 1 if all are allowed, then per check: 1 if allowed, remaining, reset_ms, retry_ms }. Without any
--   change, it returns { 'stale', then per check the newer policy of its level: revision, limit, window_ms, burst, or 0
--   0 0 0 }, or { 'clock', now } if `periods` does not include the current period.
-- Retry: would charge twice, so callers never retry a check.
--
-- Needs from clock.lua: now_ms
-- Needs from tuples.lua: tuples
-- Needs from expected-policy.lua: stored_revision, stored_since, with_policy
-- Needs from gcra-state.lua: decode_policy, find_level
-- Needs from gcra-decision.lua: compute_wait_ms, decision, store_command

local ttl_ms_min = ARGV[#ARGV - 1]
local mode = ARGV[#ARGV]
local is_peek = mode == '0'
local hold_id, hold_ttl_ms = string.match(mode, '^(%d+) (%d+)$')

local function decode_checks()
  local checks = {}
  local first_key = 1
  for revision, since, limit, window_ms, burst, periods, alias_count, cost in tuples(8, ARGV, 1, #ARGV - 2) do
    local i = #checks + 1
    -- A caller that has not cached the policy sends the definition that it expects (a guess, see expected-policy.lua).
    -- Revision 0 then means that the first check takes its revision and `since` from the stored policy.
    if i == 1 and stored_revision and revision == '0' then
      revision, since = stored_revision, stored_since
    end
    local policy = decode_policy(revision, since, limit, window_ms, burst, periods, alias_count)
    checks[i] = { first_key = first_key, policy = policy, cost = tonumber(cost) }
    first_key = first_key + 1 + policy.alias_count
  end
  return checks
end

local function append_all(list, values)
  for _, value in ipairs(values) do
    list[#list + 1] = value
  end
end

local function stale_reply(checks)
  local reply = { 'stale' }
  for _, check in ipairs(checks) do
    append_all(reply, check.state.newer_policy or { 0, 0, 0, 0 })
  end
  return reply
end

local function add_hold(state, hold)
  local at = #state.holds + 1
  while at > 1 and state.holds[at - 1].until_ms > hold.until_ms do
    at = at - 1
  end
  table.insert(state.holds, at, hold)
  state.held = state.held + hold.units
end

-- 1. Read each level as of now. The request is allowed if every cost fits under its burst without waiting.
local checks = decode_checks()
local now = now_ms()
local levels = redis.call('MGET', unpack(KEYS))
local is_stale = false
local is_allowed = true
for _, check in ipairs(checks) do
  check.state = find_level(KEYS, levels, check.first_key, now, check.policy)
  if not check.state.level then -- the Worker sent a quota's periods, but not the current one
    return with_policy({ 'clock', now })
  end
  check.wait_ms = compute_wait_ms(check.state, check.cost, hold_id)
  is_allowed = is_allowed and check.wait_ms == 0
  is_stale = is_stale or check.state.newer_policy
end
if is_stale then
  return with_policy(stale_reply(checks))
end

-- 2. If it is allowed, raise every level by its cost, or reserve the cost. Either way, report what remains.
local should_charge = is_allowed and not is_peek
local reply = { 'judged', is_allowed and 1 or 0 }
for _, check in ipairs(checks) do
  local state = check.state
  if should_charge and hold_id then
    add_hold(state, { id = tonumber(hold_id), units = check.cost, until_ms = now + hold_ttl_ms })
  elseif should_charge then
    state.level = state.level + check.cost * state.unit
  end
  if should_charge or (state.is_outdated and not is_peek) then
    redis.call(unpack(store_command(state, ttl_ms_min)))
  end
  append_all(reply, { decision(state, check.wait_ms) })
end
return with_policy(reply)

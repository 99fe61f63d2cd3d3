#!lua flags=allow-key-locking
-- Checks requests with the generic cell rate algorithm or against quotas. Charges all of them or none.
--
-- KEYS[i]         level of check i
-- ARGV[8i-7..8i]  of check i: revision, since, limit, window_ms, burst, periods of a quota or '', others, cost
-- ARGV[8n+1]      keep_ms_min
-- ARGV[8n+2]      1 to charge what is allowed, 0 to peek, `<id> <ttl_ms>` to reserve it
--
-- Returns { 'judged', 1 if all are allowed, then per check: 1 if allowed, remaining, reset_ms, retry_ms }. Without any
--   change, it returns { 'stale', then per check the newer policy of its level: revision, limit, window_ms, burst, or 0
--   0 0 0 }, or { 'clock', now } if `periods` does not include the current period.
-- Retry: charges again, so a check is sent only once.
--
-- Needs from expected-policy.lua: stored_revision, stored_since, with_policy
-- Needs from gcra-state.lua: read_level
-- Needs from gcra-decision.lua: storing, verdict, wait_ms

if stored_revision and ARGV[1] == '0' then
  ARGV[1] = stored_revision
  ARGV[2] = stored_since
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local levels = redis.call('MGET', unpack(KEYS))
local hold_id, hold_ms = string.match(ARGV[#ARGV], '^(%d+) (%d+)$')
local checks = {}
local newer = { 'stale' }
local is_stale = false
local passes = true
for i = 1, #KEYS do
  local check = read_level(levels[i], now, unpack(ARGV, 8 * i - 7, 8 * i - 1))
  if not check.level then
    return with_policy({ 'clock', now })
  end
  for part = 1, 4 do
    newer[#newer + 1] = check.newer and check.newer[part] or 0
  end
  is_stale = is_stale or check.newer
  check.wait = wait_ms(check, tonumber(ARGV[8 * i]), hold_id)
  passes = passes and check.wait == 0
  checks[i] = check
end
if is_stale then
  return with_policy(newer)
end
local reply = { 'judged', passes and 1 or 0 }
local is_peek = ARGV[#ARGV] == '0'
local charges = passes and not is_peek
for i, check in ipairs(checks) do
  if charges and hold_id then
    local at = #check.holds + 1
    while at > 1 and check.holds[at - 1][3] > now + hold_ms do
      at = at - 1
    end
    table.insert(check.holds, at, { tonumber(hold_id), tonumber(ARGV[8 * i]), now + hold_ms })
    check.held = check.held + ARGV[8 * i]
  elseif charges then
    check.level = check.level + ARGV[8 * i] * check.unit
  end
  if charges or (check.is_outdated and not is_peek) then
    redis.call(unpack(storing(KEYS[i], check, ARGV[#ARGV - 1])))
  end
  for _, fact in ipairs({ verdict(check, check.wait) }) do
    reply[#reply + 1] = fact
  end
end
return with_policy(reply)

#!lua flags=allow-key-locking
-- Judges checks by the generic cell rate algorithm, or by quotas. Charges all of them, or none. Goes on where gcra-decision.lua ends.
--
-- KEYS[i] level of check i
-- ARGV[8i-7..8i] of check i: revision, since, limit, window_ms, burst, periods of a quota or '', others, cost
-- ARGV[8n+1] keep_ms_min  [8n+2] 1 to charge what passes, 0 to look, `<id> <ttl_ms>` to hold it
--
-- Returns { 'judged', 1 if all pass, then of each check: 1 if it passes, remaining, reset_ms, retry_ms }
-- or, with nothing done, { 'stale', then of each check the newer policy of its level: revision, limit, window_ms, burst; or 0 0 0 0 },
-- or { 'clock', now } when `periods` does not have the present one.
--
-- A repeat charges again, so a check is sent only once.
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local levels = redis.call('MGET', unpack(KEYS))
local hold_id, hold_ms = string.match(ARGV[#ARGV], '^(%d+) (%d+)$')
local checks, newer, is_stale, passes = {}, { 'stale' }, false, true
for i = 1, #KEYS do
  local check = read_level(levels[i], now, unpack(ARGV, 8 * i - 7, 8 * i - 1))
  if not check.level then return { 'clock', now } end
  for part = 1, 4 do newer[#newer + 1] = check.newer and check.newer[part] or 0 end
  is_stale = is_stale or check.newer
  check.wait = wait_ms(check, tonumber(ARGV[8 * i]), hold_id)
  passes = passes and check.wait == 0
  checks[i] = check
end
if is_stale then return newer end
local reply, charges = { 'judged', passes and 1 or 0 }, passes and ARGV[#ARGV] ~= '0'
for i, check in ipairs(checks) do
  if charges and hold_id then
    local at = #check.holds + 1
    while at > 1 and check.holds[at - 1][3] > now + hold_ms do at = at - 1 end
    table.insert(check.holds, at, { tonumber(hold_id), tonumber(ARGV[8 * i]), now + hold_ms })
    check.held = check.held + ARGV[8 * i]
  elseif charges then check.level = check.level + ARGV[8 * i] * check.window end
  if charges or check.is_outdated then redis.call(unpack(storing(KEYS[i], check, ARGV[#ARGV - 1]))) end
  for _, fact in ipairs({ verdict(check, check.wait) }) do reply[#reply + 1] = fact end
end
return reply

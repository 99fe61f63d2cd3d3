#!lua flags=allow-key-locking
-- The second half of create.lua, with its KEYS, ARGV, variables and functions: stores the session. If the user then has too
-- many, it ends those that were used least lately.
local function digits(number) return string.format('%.0f', number) end
local parts, bytes, count = {}, 0, { ['d:'] = 0, ['c:'] = 0, ['m:'] = 0, ['o:'] = 0 }
for name, value in pairs(facts) do
  local kind = string.sub(name, 1, 2)
  count[kind] = count[kind] + 1
  if kind == 'd:' or kind == 'c:' then bytes = bytes + #name - 2 + #value end
  parts[#parts + 1] = name
  parts[#parts + 1] = value
end
if bytes > tonumber(ARGV[14]) then return remember('too_large', ARGV[3]) end
if count['d:'] > tonumber(ARGV[15]) then return remember('too_many_fields', ARGV[3]) end

local user, epoch, open, gone = redis.call('HGETALL', KEYS[3]), '0', {}, {}
for i = 1, #user, 2 do
  local seen, until_ms = string.match(user[i + 1], '^%S+ (%S+) (%S+) ')
  if user[i] == 'epoch' then epoch = user[i + 1]
  elseif user[i] == adopted or tonumber(until_ms) <= now then gone[#gone + 1] = user[i]
  else open[#open + 1] = { field = user[i], seen = tonumber(seen) } end
end

local absolute = now + tonumber(ARGV[12])
local until_ms = math.min(now + tonumber(ARGV[11]), absolute)
local times = { digits(now), digits(until_ms), digits(absolute) }
local answer = 'created ' .. ARGV[6] .. ' ' .. ARGV[7] .. ' ' .. table.concat(times, ' ') .. (adopted and ' adopted' or '')
local session = { KEYS[2], 'm:public', ARGV[7], 'm:token', ARGV[8], 'm:user', ARGV[9], 'm:epoch', epoch,
  'm:created', times[1], 'm:seen', times[1], 'm:until', times[2], 'm:absolute', times[3],
  'm:version', 1, 'm:bytes', bytes, 'm:fields', count['d:'], 'm:skus', count['c:'], unpack(parts) }
local entry = { KEYS[3], 's:' .. ARGV[7], table.concat({ times[1], times[1], times[2], ARGV[10] }, ' ') }
local reply = remember(answer, ARGV[2])
for _, write in ipairs({ session, entry }) do
  -- A store that is full refuses in the middle of a script. Then nothing of the session stays, and the adopted one is open.
  local stored = redis.pcall('HSET', unpack(write))
  if type(stored) == 'table' then redis.call('DEL', KEYS[1], KEYS[2]) return stored end
end
redis.call('PEXPIREAT', KEYS[2], times[2])
-- A new key has no expiry yet, which counts as the latest one.
if #user == 0 then redis.call('PEXPIREAT', KEYS[3], times[3]) else redis.call('PEXPIREAT', KEYS[3], times[3], 'GT') end

table.sort(open, function(a, b) return a.seen < b.seen end)
for i = 1, #open + 1 - tonumber(ARGV[13]) do
  gone[#gone + 1] = open[i].field
  reply[5][i] = string.sub(open[i].field, 3)
end
-- Not before: a hash without fields is gone, and its expiry with it.
if #gone > 0 then redis.call('HDEL', KEYS[3], unpack(gone)) end
if adopted then
  redis.call('DEL', KEYS[4])
  if KEYS[5] ~= KEYS[3] then redis.call('HDEL', KEYS[5], adopted) end
end
return reply

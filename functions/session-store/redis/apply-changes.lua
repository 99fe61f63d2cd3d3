#!lua flags=allow-key-locking
-- The second half of update.lua, with its KEYS, ARGV, variables and functions: checks the limits, and makes the changes.
local function digits(number) return string.format('%.0f', number) end
local set, unset, grown = {}, {}, { bytes = 0, ['d:'] = 0, ['c:'] = 0 }
for i = first, #ARGV, 3 do
  local name, new = ARGV[i + 1], ARGV[i + 2]
  local old = s[name]
  if ARGV[i] == 'unset' then new = false end
  if ARGV[i] == 'add' then
    -- An article never has less than one: then it is not in the cart.
    local quantity = (old or 0) + new
    if quantity > tonumber(ARGV[12]) then return finish('quantity_range', ARGV[4]) end
    new = quantity > 0 and digits(quantity)
  end
  if new and new ~= old then set[#set + 1] = name; set[#set + 1] = new end
  if old and not new then unset[#unset + 1] = name end
  local function size(value) return value and #name - 2 + #value or 0 end
  grown.bytes = grown.bytes + size(new) - size(old)
  local kind = string.sub(name, 1, 2)
  local place = 'o:' .. string.sub(name, 3)
  if kind == 'c:' and new and not old then
    s[place] = digits(s['m:version'] + 1)
    set[#set + 1] = place; set[#set + 1] = s[place]
  elseif kind == 'c:' and old and not new then unset[#unset + 1] = place end
  grown[kind] = grown[kind] + (new and 1 or 0) - (old and 1 or 0)
  s[name] = new
end
local bytes, fields, skus = s['m:bytes'] + grown.bytes, s['m:fields'] + grown['d:'], s['m:skus'] + grown['c:']
if grown.bytes > 0 and bytes > tonumber(ARGV[9]) then return finish('too_large', ARGV[4]) end
if grown['d:'] > 0 and fields > tonumber(ARGV[10]) then return finish('too_many_fields', ARGV[4]) end
if grown['c:'] > 0 and skus > tonumber(ARGV[11]) then return finish('cart_full', ARGV[4]) end

local changed = #set + #unset > 0
if changed then s['m:version'] = digits(s['m:version'] + 1) end
local text = 'done ' .. s['m:version']
for name, quantity in pairs(ARGV[13] == 'cart' and s or {}) do
  local sku = quantity and string.match(name, '^c:(.*)')
  if sku then text = text .. ' ' .. table.concat({ sku, quantity, s['o:' .. sku] }, '=') end
end
local reply = finish(text, ARGV[3])

local ends, absolute, idle_ms = tonumber(s['m:until']), tonumber(s['m:absolute']), tonumber(s['m:idle'] or ARGV[8])
local is_used = ends < absolute and ends - now < math.max(idle_ms / 2, idle_ms - 86400000)
local seen, until_ms = digits(now), digits(math.min(now + idle_ms, absolute))
local function also(...) for _, part in ipairs({ ... }) do set[#set + 1] = part end end
if changed then also('m:version', s['m:version'], 'm:bytes', bytes, 'm:fields', fields, 'm:skus', skus) end
if is_used then also('m:seen', seen, 'm:until', until_ms) end
-- A store that is full refuses in the middle of a script. Then a repeat must not find the operation.
local stored = #set > 0 and redis.pcall('HSET', KEYS[2], unpack(set))
if type(stored) == 'table' then redis.call('DEL', KEYS[1]) return stored end
if #unset > 0 then redis.call('HDEL', KEYS[2], unpack(unset)) end
if is_used then
  local created, device = string.match(user[2], '^(%S+) %S+ %S+ (.*)$')
  redis.call('PEXPIREAT', KEYS[2], until_ms)
  redis.call('HSET', KEYS[3], 's:' .. s['m:public'], table.concat({ created, seen, until_ms, device }, ' '))
end
return reply

#!lua flags=allow-key-locking
-- Fragment: tells producers about a topic's groups. Each mark has the fields `pushed` and `ordered`, which list the
-- groups that a send must wake and those that are ordered, separated by spaces. An empty list has no field.
--
-- Defines: update_group_lists

-- `wanted` maps a field to whether it lists the group, or to nil to leave it. `call` is redis.call or redis.pcall.
local function update_group_lists(call, mark_keys, group_name, wanted)
  local fields = { 'pushed', 'ordered' }
  for n, list in ipairs(redis.call('HMGET', mark_keys[1], unpack(fields))) do
    local field, names = fields[n], {}
    local is_listed = false
    for name in string.gmatch(list or '', '%S+') do
      is_listed = is_listed or name == group_name
      if name ~= group_name then
        names[#names + 1] = name
      end
    end
    if wanted[field] then
      names[#names + 1] = group_name
    end
    -- The first mark is written last, so that the next call finishes an interrupted one.
    for i = wanted[field] == not is_listed and #mark_keys or 0, 1, -1 do
      if #names == 0 then
        call('HDEL', mark_keys[i], field)
      else
        call('HSET', mark_keys[i], field, table.concat(names, ' '))
      end
    end
  end
end

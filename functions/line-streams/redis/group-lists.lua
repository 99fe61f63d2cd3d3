#!lua flags=allow-key-locking
-- Fragment: tells producers about a topic's groups. Each mark has the fields `pushed`, `ordered` and `retired`, which
-- list the groups that a send must wake, those that are ordered and those that hold no message back, separated by
-- spaces. An empty list has no field.
--
-- Defines: RETIRED, add_revisions, update_group_lists

-- What the topic's hash has for a retired group, in place of a copy of its config.
local RETIRED = 'retired'
-- Twice the number of groups that a topic can have, each of which may have dead letters.
local REVISIONS_MAX = 64

-- Returns a group's field `inherited` with the revision in a predecessor's `config`, and those that it has `inherited`.
local function add_revisions(revisions, config, inherited)
  local list, is_listed = {}, {}
  local all = table.concat({ string.match(config, '^%S+ (%S+)'), revisions or '', inherited or '' }, ' ')
  for revision in string.gmatch(all, '%S+') do
    if not is_listed[revision] and #list < REVISIONS_MAX then
      list[#list + 1], is_listed[revision] = revision, true
    end
  end
  return table.concat(list, ' ')
end

-- `wanted` maps a field to whether it lists the group, or to nil to leave it. `call` is redis.call or redis.pcall.
local function update_group_lists(call, mark_keys, group_name, wanted)
  local fields = { 'pushed', 'ordered', 'retired' }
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

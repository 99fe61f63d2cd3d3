#!lua flags=allow-key-locking
-- Fragment of put-group.lua and topics/put-topic.lua: decides whether requested settings replace the stored ones.
--
-- A `request` has `settings`, and a `revision` if it is a declaration of the app's code: 0 if that names none. Without
-- one it is an operator's change. With `is_own`, it comes from a push consumer, which no revision can overrule.
--
-- Needs from replacements.lua: count_replacements
-- Defines: apply_definition, is_superseded, read_definition

-- Reads what code has declared last, from the fields that keys.ts describes. Before format 23, `declared` was stored
-- only after an operator's change.
local function read_definition(key)
  local revision, declared, history, owned = unpack(redis.call('HMGET', key, 'defined', 'declared', 'history', 'owned'))
  return { revision = revision or '0', declared = declared ~= '' and declared, history = history or '', owned = owned }
end

local function is_superseded(stored, request)
  local revision = tonumber(request.revision or '0')
  return not request.is_own and revision > 0 and revision < tonumber(stored.revision)
end

-- Returns the settings that are in force after the request, the fields to store after those, and how many times in a
-- row two declarations have replaced each other. It updates `stored.revision`.
local function apply_definition(stored, settings, request, now)
  if not request.revision then
    local is_unrecorded = not stored.declared and stored.revision ~= '0' and settings ~= request.settings
    return request.settings, is_unrecorded and { 'declared', settings } or {}, 0
  end
  local declared = stored.declared or settings
  local is_raised = tonumber(request.revision) > tonumber(stored.revision)
  local fields, replacements = {}, 0
  if declared ~= request.settings then
    fields[1] = 'history'
    fields[2], replacements = count_replacements(stored.history, declared, request.settings, now)
  end
  if replacements > 0 or is_raised and stored.revision ~= '0' then
    settings = request.settings
  end
  if replacements > 0 or is_raised or not stored.declared then
    stored.revision = (replacements > 0 or is_raised) and request.revision or stored.revision
    for _, value in ipairs({ 'defined', stored.revision, 'declared', request.settings }) do
      fields[#fields + 1] = value
    end
  end
  return settings, fields, replacements
end

#!lua flags=allow-key-locking
-- Fragment: notices two programs that keep replacing each other's definition.
--
-- A history is `<count> <time of the last replacement in ms> <the definition that it replaced>`, or '' at first.
--
-- Defines: count_replacements

-- Returns the new history, and how many times in a row these two definitions have replaced each other. The count starts
-- over after a day, so that an occasional rollback does not add up.
local function count_replacements(history, replaced, requested, now)
  local last_count, last_at, last_replaced = string.match(history, '^(%d+) (%d+) (.*)$')
  local is_reversal = last_replaced == requested and now - tonumber(last_at) < 86400000
  local count = is_reversal and tonumber(last_count) + 1 or 1
  return string.format('%.0f %.0f ', count, now) .. replaced, count
end

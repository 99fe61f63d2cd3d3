#!lua flags=no-writes,allow-key-locking
-- Fragment: iterates over a flat list, such as KEYS or ARGV, `size` values at a time. As in `unpack`, `first` and
-- `last` are optional.
--
--     for member, score in tuples(2, ARGV, 5) do
--
-- Defines: tuples

local function tuples(size, list, first, last)
  local at = first or 1
  return function()
    if at > (last or #list) then
      return nil
    end
    at = at + size
    return unpack(list, at - size, at - 1)
  end
end

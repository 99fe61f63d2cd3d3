#!lua flags=allow-key-locking
-- Deletes everything cached under several ids, and their grants, so that no read can store what it loaded earlier.
--
-- KEYS[4n-3]  data (string): the cached item of the n-th id
-- KEYS[4n-2]  lease (string): the grants to load it, see lease.lua
-- KEYS[4n-1]  loaded (string): the cached value that callers loaded themselves
-- KEYS[4n]    loading (string): the grants to load that value
--
-- Returns the number of ids for which something was cached or being loaded.
-- Retry: safe; the count then covers only what was cached or granted since the first call.

local invalidated = 0
for i = 1, #KEYS, 4 do
  if redis.call('DEL', unpack(KEYS, i, i + 3)) > 0 then
    invalidated = invalidated + 1
  end
end
return invalidated

#!lua flags=allow-key-locking
-- Deletes everything cached under several ids. Also revokes their grants (a grant is a read's permission to cache what
-- it loads, see lease.lua), so that a read in progress cannot cache a value from before the invalidation.
--
-- KEYS[4n-3]  data (string): the cached item of the n-th id
-- KEYS[4n-2]  lease (string): the grants of the reads that are loading that item
-- KEYS[4n-1]  loaded (string): the cached value that came from the caller's own loader instead of from Postgres
-- KEYS[4n]    loading (string): the grants of the reads that are loading that value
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

#!lua flags=allow-key-locking
-- Reads the node's identity, and fails if the node accepts no writes. The script writes nothing but omits the
-- `no-writes` flag, so Redis rejects it when memory or disk is full or the database has become a replica.
--
-- KEYS[1]  identity (string): identifies this database, and is lost together with its data
--
-- Returns the identity, or nil if there is none.
-- Retry: changes nothing.

local identity_key = KEYS[1]

return redis.call('GET', identity_key)

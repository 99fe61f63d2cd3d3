#!lua flags=allow-key-locking
-- Shows whether a primary accepts writes. It writes nothing, but lacks the flag no-writes, so Redis rejects it whenever
-- it would reject a write.
--
-- Returns 'writable'.
-- Retry: safe, changes nothing.

return 'writable'

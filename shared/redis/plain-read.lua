#!lua flags=no-writes,allow-key-locking
-- Runs one read command. It is a script because a plain command cannot be forced onto the primary.
--
-- KEYS[1]    the key to read
-- ARGV[1]    command name
-- ARGV[2..]  its arguments
--
-- Returns the command's reply.
-- Retry: safe, changes nothing.

local name = ARGV[1]
if
  name == 'HGET'
  or name == 'HGETALL'
  or name == 'HMGET'
  or name == 'SMEMBERS'
  or name == 'ZCARD'
  or name == 'ZRANGE'
  or name == 'ZSCORE'
then
  return redis.call(name, unpack(ARGV, 2))
end
return redis.error_reply('ERR not a reading command: ' .. name)

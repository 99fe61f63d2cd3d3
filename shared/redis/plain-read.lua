#!lua flags=no-writes,allow-key-locking
-- Runs one read command. It is a script because a plain command cannot be forced onto the primary.
--
-- KEYS       the keys that it reads
-- ARGV[1]    command name
-- ARGV[2..]  its arguments after the keys
--
-- Returns the command's reply.
-- Retry: safe, changes nothing.

local command = ARGV[1]

local args = { unpack(KEYS) }
for i = 2, #ARGV do
  args[#args + 1] = ARGV[i]
end
return redis.call(command, unpack(args))

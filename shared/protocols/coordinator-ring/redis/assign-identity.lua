#!lua flags=allow-key-locking
-- Gives the node an identity unless it has one. An identity is the nonce and the current time in microseconds.
--
-- KEYS[1]  identity (string): identifies this database, and is lost together with its data
-- ARGV[1]  nonce: the random part of a new identity
--
-- Returns { identity, now_ms }.
-- Retry: returns the first identity.

local identity_key = KEYS[1]
local nonce = ARGV[1]

local time = redis.call('TIME')
redis.call('SET', identity_key, nonce .. ' ' .. time[1] .. string.format('%06d', tonumber(time[2])), 'NX')
return { redis.call('GET', identity_key), time[1] * 1000 + math.floor(time[2] / 1000) }

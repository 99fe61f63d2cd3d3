#!lua flags=allow-key-locking
-- Fragment: compares the policy that the caller expects (its guess) with the stored one. It removes its own entries
-- from KEYS and ARGV, so the script that follows does not see them.
--
-- KEYS[last]  policies (hash, no TTL); only with a guess
-- ARGV[last]  the guess: `<name> <since, 0 for none or * for any> <definition> <time zone>`; or ''
--
-- Returns { 'other_policy', stored policy or '' } without any change if they differ. Otherwise `with_policy` appends
--   the stored policy to the script's result, if there is a guess.
--
-- Defines: stored_revision, stored_since, with_policy

local guess = table.remove(ARGV)
local stored_policy, stored_revision, stored_since
if guess ~= '' then
  local guessed_name, guessed_since, guessed_definition = string.match(guess, '^(%S+) (%S+) (.*)$')
  stored_policy = redis.call('HGET', table.remove(KEYS), guessed_name) or ''
  local revision, definition, since, zone =
    string.match(stored_policy, '^(%d+) (%S+ %S+ %S+ %S+ %S+ %S+) ?(%d*) ?(%S*)$')
  stored_revision = revision
  stored_since = since ~= '' and since or '0'
  if
    not revision
    or definition .. ' ' .. zone ~= guessed_definition
    or (guessed_since ~= '*' and guessed_since ~= stored_since)
  then
    return { 'other_policy', stored_policy }
  end
end

local function with_policy(result)
  if stored_policy then
    result[#result + 1] = stored_policy
  end
  return result
end

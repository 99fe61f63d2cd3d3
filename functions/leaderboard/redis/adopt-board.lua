#!lua flags=allow-key-locking
-- Fragment: lets submit.lua, which describes KEYS and ARGV, run for a Worker that has not cached the board.
--
-- Such a Worker sends a guess as ARGV[1]: a placeholder config whose revision is `?` or `*`. With `?`, the stored board
-- must have the same definition as the guess. With `*`, KEYS and ARGV are those of a board with dense ranks, ascending
-- order and all three windows in UTC, and are narrowed down to the stored board. That fails for windows in another time
-- zone, which a script cannot compute.
--
-- adopt returns whether the stored board can be used in place of the guess. It may also replace KEYS from 6 on and ARGV
-- from 8 on, so read those only afterwards.
--
-- Defines: adopt

local KEYS = KEYS
local ARGV = ARGV

local function narrow_arguments(definition)
  local order, mode, tie, windows, rank_mode, zone =
    string.match(definition, '^[12] (%S+) (%S+) (%S+) (%S+) (%S+) ?(%S*)$')
  if not order or windows ~= '-' and zone ~= '' and zone ~= 'UTC' then
    return false
  end
  local keys = { unpack(KEYS, 1, 5) }
  local args = { unpack(ARGV, 1, 13) }
  local score_keys = {}
  for i, window in ipairs({ '', 'daily', 'weekly', 'monthly' }) do
    if i == 1 or string.find(windows, window, 1, true) then
      table.insert(keys, KEYS[5 + i])
      table.insert(score_keys, KEYS[9 + i])
      table.insert(args, ARGV[12 + 2 * i])
      table.insert(args, ARGV[13 + 2 * i])
    end
  end
  for _, key in ipairs(rank_mode == 'dense' and score_keys or {}) do
    table.insert(keys, key)
  end
  for at = 22, #ARGV, 3 do
    table.insert(args, ARGV[at])
    table.insert(args, order == 'desc' and string.format('%.0f', 0 - tonumber(ARGV[at + 1])) or ARGV[at + 1])
    table.insert(args, ARGV[at + 2])
  end
  args[8] = mode
  args[9] = tie
  args[10] = rank_mode
  args[13] = order
  KEYS = keys
  ARGV = args
  return true
end

local function adopt(guess, board)
  local revision, guessed_definition = string.match(guess, '^(%S+) %S+ (.*)$')
  local definition = string.match(board or '', '^%S+ %S+ (.*)$')
  if revision == '?' then
    return definition == guessed_definition
  end
  return revision == '*' and definition ~= nil and narrow_arguments(definition)
end

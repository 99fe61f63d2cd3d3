#!lua flags=no-writes,allow-key-locking
-- Fragment: reads the metadata of entries of one ranking. submit-metadata.lua describes how it is stored.
--
-- KEYS[last]  the ranking's metadata (hash), which for the all-time ranking is the board's
--
-- Defines: read_metadata

-- Returns the board's revision if known, and each member's metadata or false. A score that has no metadata of its own
-- gets the member's all-time metadata. `scores` has each member's stored score, or false.
local function read_metadata(board_metadata_key, members, scores)
  local metadata = redis.call('HMGET', board_metadata_key, '\255', '\254', unpack(members))
  local revision = table.remove(metadata, 1)
  local has_window_metadata = table.remove(metadata, 1)
  if has_window_metadata and KEYS[#KEYS] ~= board_metadata_key then
    for i, stored in ipairs(redis.call('HMGET', KEYS[#KEYS], unpack(members))) do
      local score, text = string.match(stored or '', '^(%S+) (.*)$')
      if score and scores[i] and score - scores[i] == 0 then
        metadata[i] = text ~= '' and text
      end
    end
  end
  return revision, metadata
end

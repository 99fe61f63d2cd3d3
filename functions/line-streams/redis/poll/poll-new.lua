#!lua flags=allow-key-locking
-- Fragment of poll.lua: claims messages that the group has not read yet.
--
-- Needs from budget.lua: has_budget, spend_on_read
-- Needs from deliveries.lua: decode_message
-- Needs from poll-batch.lua: add_to_batch
-- Defines: claim_new_messages

-- How many messages for other groups one poll skips before it gives up.
local SKIPPED_MAX = 1000

-- Reads up to `count` entries from each of the first `stream_count` partitions, and returns them by stream key. On an
-- error it returns nil and lets the script go on, because the messages claimed so far still need a redelivery time.
local function read_streams(poll, batch, partitions, stream_count, count)
  local streams = {}
  for n = 1, 2 * stream_count do
    streams[n] = n <= stream_count and partitions[n].stream_key or '>'
  end
  local group_name, consumer = poll.group_name, poll.consumer
  local reply = redis.pcall('XREADGROUP', 'GROUP', group_name, consumer, 'COUNT', count, 'STREAMS', unpack(streams))
  if reply and reply.err then
    if string.find(reply.err, 'XReadGroup is cancelled', 1, true) then -- see pending-limit.lua
      batch.capacity = 0
    else
      batch.failure = reply
    end
    return nil
  end
  local entries_by_stream = {}
  for _, stream in ipairs(reply or {}) do
    local stream_key, entries = unpack(stream)
    entries_by_stream[stream_key] = entries
  end
  return entries_by_stream
end

-- Adds entries to the batch, except those that another group has redriven, unless that is a predecessor. Returns how
-- many it skipped.
local function claim_entries(poll, batch, partition, entries)
  local skipped = 0
  for _, entry in ipairs(entries) do
    local message = decode_message(entry)
    local is_ours = (message.group_name or poll.group_name) == poll.group_name
      and (message.group_revision or poll.group_revision) == poll.group_revision
    if is_ours or string.find(poll.inherited_revisions, ' ' .. (message.group_revision or '?') .. ' ', 1, true) then
      add_to_batch(poll, batch, partition, message)
      table.insert(partition.new_ids, message.id)
      batch.capacity = batch.capacity - 1
    else
      spend_on_read(message.payload)
      skipped = skipped + redis.call('XACK', partition.stream_key, poll.group_name, message.id)
    end
  end
  return skipped
end

-- Reads in rounds. Each round divides the remaining room evenly among the partitions that may have more messages. In
-- an unordered backlog, the first partition is offered all of it, because each one in a batch costs six more commands.
local function claim_new_messages(poll, batch, partitions)
  -- An ordered group delivers a message alone if this attempt is its last, or if it is for a push consumer.
  local is_one_per_partition = poll.is_ordered and (poll.deliveries_max == 1 or poll.is_sleeping)
  local takes_first_alone = poll.is_in_backlog and not poll.is_ordered
  local skipped = 0
  while #partitions > 0 and batch.room > 0 and batch.capacity > 0 do
    if skipped >= SKIPPED_MAX or skipped > 0 and not has_budget() then
      poll.is_cut_short = true
      break
    end
    local room = math.min(batch.room, batch.capacity)
    local stream_count = takes_first_alone and 1 or math.min(#partitions, room)
    takes_first_alone = false
    local share = is_one_per_partition and 1 or math.floor(room / stream_count)
    local entries_by_stream = read_streams(poll, batch, partitions, stream_count, share)
    if not entries_by_stream then
      break
    end
    local unfinished = {}
    for n, partition in ipairs(partitions) do
      local entries = entries_by_stream[partition.stream_key]
      local is_finished = n <= stream_count -- the reply omits streams without new entries
      if entries then
        skipped = skipped + claim_entries(poll, batch, partition, entries)
        is_finished = #entries < share or is_one_per_partition and #partition.new_ids > 0
      end
      if not is_finished then
        unfinished[#unfinished + 1] = partition
      end
    end
    partitions = unfinished
  end
  batch.has_unread = #partitions > 0
end

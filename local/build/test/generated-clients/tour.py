"""Writes, reads and causes an error in each pattern with the generated client, and prints the results as JSON."""

import importlib
import io
import json
import os

from kv_client import AuthenticatedClient, models
from kv_client.types import File

NAME = "python"
LARGE = 2**40 + 1
VALUE = {"text": "Grüße", "count": LARGE}

client = AuthenticatedClient(os.environ["URL"], token=os.environ["KEY"], raise_on_unexpected_status=True)
results = {}


def load(operation_id):
    pattern, name = operation_id.replace("-", "_").split(".")
    return importlib.import_module(f"kv_client.api.{pattern}.{pattern}_{name}")


def call(operation_id, *path, **options):
    result = load(operation_id).sync(*path, client=client, **options)
    assert not isinstance(result, models.Problem), result
    return result


def error(operation_id, *path, **options):
    return load(operation_id).sync(*path, client=client, **options).code


# The generator only warns when it leaves out an operation.
with open("openapi.json", encoding="utf-8") as document:
    for methods in json.load(document)["paths"].values():
        for operation in methods.values():
            load(operation["operationId"])

for pattern, *store in [("bloom-sstable", "shared"), ("coordinator-ring",), ("quorum-consistency",), ("sharding-replica",)]:
    for key, content, content_type in [
        (f"{NAME}/json", json.dumps(VALUE).encode(), "application/json"),
        (f"{NAME}/bytes", b"12", "application/octet-stream;%20kv=bytes"),
    ]:
        call(f"{pattern}.put", *store, key, body=File(io.BytesIO(content)), kv_content_type=content_type)
    results[pattern] = [
        json.load(call(f"{pattern}.get", *store, "library/json").payload),
        call(f"{pattern}.get", *store, "library/bytes").payload.read().hex(),
        error(f"{pattern}.get", *store, "missing"),
    ]

written = call("sharding-replica.mset", body=models.ShardingReplicaMsetBody([models.ShardingReplicaMsetBodyItemsItem(NAME, "aGk=")]))
read = call("sharding-replica.mget", body=models.ShardingReplicaMgetBody([NAME, "missing"]))
assert [item.status for item in written.items + read.items] == [201, 200, 404]

results["counter"] = call("bloom-sstable.increment", "shared", NAME, body=models.BloomSstableIncrementBody(by=LARGE)).value

call("cache-aside.put", NAME, body=VALUE)
results["cache-aside"] = [call("cache-aside.get", "library"), error("cache-aside.get", "missing")]

grant = call("cache-aside.get-loaded", NAME).grant
call("cache-aside.put-loaded", NAME, grant=grant, body=models.CacheAsidePutLoadedBody(value=VALUE))
results["loaded"] = call("cache-aside.get-loaded", NAME).value

results["fence"] = call("distributed-lock.acquire", NAME, NAME, body=models.DistributedLockAcquireBody("ada", 60_000)).fence
results["distributed-lock"] = [
    call("distributed-lock.state", NAME, NAME).holder,
    error("distributed-lock.acquire", NAME, NAME, body=models.DistributedLockAcquireBody("ben", 60_000)),
]

call("leaderboard.put-board", NAME, body=models.LeaderboardPutBoardBody(models.LeaderboardPutBoardBodyMode.BEST))
call("leaderboard.submit", NAME, body=models.LeaderboardSubmitBody("ada", LARGE))
results["leaderboard"] = [call("leaderboard.top", NAME).entries[0].score, error("leaderboard.top", "missing")]

call("line-streams.put-group", NAME, NAME, body=models.LineStreamsPutGroupBody())
call("line-streams.produce", NAME, body=models.LineStreamsProduceBody(payload=VALUE))
poll = models.LineStreamsPollBody(consumer=NAME, max_=1, wait_ms=10_000)
results["line-streams"] = [
    call("line-streams.poll", NAME, NAME, body=poll).messages[0].payload,
    error("line-streams.poll", NAME, "missing", body=poll),
]

policy = models.RateLimitingPutPolicyBody(models.RateLimitingPutPolicyBodyAlgorithm.GCRA, 5, window_ms=3_600_000)
call("rate-limiting.put-policy", NAME, body=policy)
results["rate-limiting"] = [call("rate-limiting.get-policy", NAME).limit, error("rate-limiting.get-policy", "missing")]

signed_out = error("session-store.read")
call("session-store.create", body=models.SessionStoreCreateBody("ada"))
results["session-store"] = [call("session-store.read").user_id, signed_out]

print(json.dumps(results))

// Writes, reads and causes an error in each pattern with the generated client, and prints the results as JSON.
package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"

	"tour/kv"
)

const name = "go"
const large = 1<<40 + 1

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

func ok[T interface{ StatusCode() int }](response T, err error) T {
	if status := must(response, err).StatusCode(); status >= 300 {
		panic(fmt.Sprintf("%T has status %d", response, status))
	}
	return response
}

func authorize(_ context.Context, request *http.Request) error {
	request.Header.Set("Authorization", "Bearer "+os.Getenv("KEY"))
	return nil
}

func main() {
	ctx := context.Background()
	withCookies := kv.WithHTTPClient(&http.Client{Jar: must(cookiejar.New(nil))})
	client := must(kv.NewClientWithResponses(os.Getenv("URL"), withCookies, kv.WithRequestEditorFn(authorize)))
	value := map[string]any{"text": "Grüße", "count": large}
	results := map[string]any{}

	put := func(key, contentType string, content []byte) {
		ok(client.BloomSstablePutWithBodyWithResponse(ctx, "shared", key, nil, contentType, bytes.NewReader(content)))
		ok(client.CoordinatorRingPutWithBodyWithResponse(ctx, key, nil, contentType, bytes.NewReader(content)))
		ok(client.QuorumConsistencyPutWithBodyWithResponse(ctx, key, nil, contentType, bytes.NewReader(content)))
		ok(client.ShardingReplicaPutWithBodyWithResponse(ctx, key, nil, contentType, bytes.NewReader(content)))
	}
	put(name+"/json", "application/json", must(json.Marshal(value)))
	put(name+"/bytes", "application/octet-stream; kv=bytes", []byte("12"))
	results["bloom-sstable"] = []any{
		json.RawMessage(ok(client.BloomSstableGetWithResponse(ctx, "shared", "library/json", nil)).Body),
		hex.EncodeToString(ok(client.BloomSstableGetWithResponse(ctx, "shared", "library/bytes", nil)).Body),
		must(client.BloomSstableGetWithResponse(ctx, "shared", "missing", nil)).ApplicationproblemJSON404.Code,
	}
	results["coordinator-ring"] = []any{
		json.RawMessage(ok(client.CoordinatorRingGetWithResponse(ctx, "library/json", nil)).Body),
		hex.EncodeToString(ok(client.CoordinatorRingGetWithResponse(ctx, "library/bytes", nil)).Body),
		must(client.CoordinatorRingGetWithResponse(ctx, "missing", nil)).ApplicationproblemJSON404.Code,
	}
	results["quorum-consistency"] = []any{
		json.RawMessage(ok(client.QuorumConsistencyGetWithResponse(ctx, "library/json", nil)).Body),
		hex.EncodeToString(ok(client.QuorumConsistencyGetWithResponse(ctx, "library/bytes", nil)).Body),
		must(client.QuorumConsistencyGetWithResponse(ctx, "missing", nil)).ApplicationproblemJSON404.Code,
	}
	results["sharding-replica"] = []any{
		json.RawMessage(ok(client.ShardingReplicaGetWithResponse(ctx, "library/json", nil)).Body),
		hex.EncodeToString(ok(client.ShardingReplicaGetWithResponse(ctx, "library/bytes", nil)).Body),
		must(client.ShardingReplicaGetWithResponse(ctx, "missing", nil)).ApplicationproblemJSON404.Code,
	}

	by := float64(large)
	increment := kv.BloomSstableIncrementJSONRequestBody{By: &by}
	results["counter"] = ok(client.BloomSstableIncrementWithResponse(ctx, "shared", name, nil, increment)).JSON200.Value

	ok(client.CacheAsidePutWithResponse(ctx, name, nil, value))
	results["cache-aside"] = []any{
		ok(client.CacheAsideGetWithResponse(ctx, "library", nil)).JSON200,
		must(client.CacheAsideGetWithResponse(ctx, "missing", nil)).ApplicationproblemJSON404.Code,
	}

	grant := kv.CacheAsidePutLoadedParams{Grant: *ok(client.CacheAsideGetLoadedWithResponse(ctx, name, nil)).JSON200.Grant}
	ok(client.CacheAsidePutLoadedWithResponse(ctx, name, &grant, kv.CacheAsidePutLoadedJSONRequestBody{Value: value}))
	results["loaded"] = ok(client.CacheAsideGetLoadedWithResponse(ctx, name, nil)).JSON200.Value

	lock := kv.DistributedLockAcquireJSONRequestBody{Owner: "ada", TtlMs: 60_000}
	results["fence"] = ok(client.DistributedLockAcquireWithResponse(ctx, name, name, nil, lock)).JSON200.Fence
	lock.Owner = "ben"
	results["distributed-lock"] = []any{
		ok(client.DistributedLockStateWithResponse(ctx, name, name, nil)).JSON200.Holder,
		must(client.DistributedLockAcquireWithResponse(ctx, name, name, nil, lock)).ApplicationproblemJSON423.Code,
	}

	ok(client.LeaderboardPutBoardWithResponse(ctx, name, nil, kv.LeaderboardPutBoardJSONRequestBody{Mode: "best"}))
	ok(client.LeaderboardSubmitWithResponse(ctx, name, nil, kv.LeaderboardSubmitJSONRequestBody{Member: "ada", Score: large}))
	results["leaderboard"] = []any{
		ok(client.LeaderboardTopWithResponse(ctx, name, nil)).JSON200.Entries[0].Score,
		must(client.LeaderboardTopWithResponse(ctx, "missing", nil)).ApplicationproblemJSON404.Code,
	}

	ok(client.LineStreamsPutGroupWithResponse(ctx, name, name, nil, kv.LineStreamsPutGroupJSONRequestBody{}))
	ok(client.LineStreamsProduceWithResponse(ctx, name, nil, kv.LineStreamsProduceJSONRequestBody{Payload: value}))
	poll := kv.LineStreamsPollJSONRequestBody{Consumer: name, Max: 1, WaitMs: 10_000}
	results["line-streams"] = []any{
		ok(client.LineStreamsPollWithResponse(ctx, name, name, nil, poll)).JSON200.Messages[0].Payload,
		must(client.LineStreamsPollWithResponse(ctx, name, "missing", nil, poll)).ApplicationproblemJSON404.Code,
	}

	windowMs := 3_600_000.0
	policy := kv.RateLimitingPutPolicyJSONRequestBody{Algorithm: "gcra", Limit: 5, WindowMs: &windowMs}
	ok(client.RateLimitingPutPolicyWithResponse(ctx, name, nil, policy))
	results["rate-limiting"] = []any{
		ok(client.RateLimitingGetPolicyWithResponse(ctx, name, nil)).JSON200.Limit,
		must(client.RateLimitingGetPolicyWithResponse(ctx, "missing", nil)).ApplicationproblemJSON404.Code,
	}

	signedOut := must(client.SessionStoreReadWithResponse(ctx, nil)).ApplicationproblemJSON401.Code
	ok(client.SessionStoreCreateWithResponse(ctx, nil, kv.SessionStoreCreateJSONRequestBody{UserId: "ada"}))
	results["session-store"] = []any{ok(client.SessionStoreReadWithResponse(ctx, nil)).JSON200.UserId, signedOut}

	fmt.Println(string(must(json.Marshal(results))))
}

# The HTTP API of distributed-lock, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -X POST "$URL/distributed-lock/garden/locks/hose/acquire" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"owner":"ann","ttlMs":60000}' | tee /tmp/lease
# prints: {"lease":"…","fence":…,"expiresInMs":…,"waitedMs":…,"heartbeatMs":20000,"holdDeadlineInMs":…,"redisKey":"…","replayed":false}

curl -s -X POST "$URL/distributed-lock/garden/acquire" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"locks":["pump","ladder"],"owner":"ann","ttlMs":60000}' | tee /tmp/both
# prints: {"lease":"…","fence":…,"expiresInMs":…,"waitedMs":…,"heartbeatMs":20000,"holdDeadlineInMs":…,"redisKeys":[…],"replayed":false}

curl -s -X POST "$URL/distributed-lock/garden/locks/pump/release" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d "{$(grep -o '"lease":"[^"]*"' /tmp/both)}"
# prints: {"released":true}

curl -s -X POST "$URL/distributed-lock/garden/locks/hose/acquire" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"owner":"bob","ttlMs":60000}'
# prints: {"type":"urn:edge-kv:problem:held","title":"Lock is held","status":423,"code":"held","detail":"…","retryable":true,"outcome":"not_applied","retryAfterMs":…,"holder":"ann","position":1}

curl -s "$URL/distributed-lock/garden/locks/hose" -H "Authorization: Bearer $KEY"
# prints: {"state":"held","holder":"ann","fence":…,"expiresInMs":…,"waiting":0,"waiters":[],"redisKey":"…","redisNodes":[…]}

curl -s "$URL/distributed-lock/garden/locks?prefix=ho" -H "Authorization: Bearer $KEY"
# prints: {"locks":[{"lock":"hose","holder":"ann","fence":…,"expiresInMs":…,"waiting":0}],"cursor":null}

curl -s "$URL/distributed-lock/spaces?prefix=gar" -H "Authorization: Bearer $KEY"
# prints: {"spaces":[{"space":"garden"}],"cursor":null}

curl -s -X POST "$URL/distributed-lock/garden/locks/hose/heartbeat" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d "{$(grep -o '"lease":"[^"]*"' /tmp/lease)}"
# prints: {"expiresInMs":…,"waitedMs":…,"holdDeadlineInMs":…}

curl -s -X POST "$URL/distributed-lock/garden/locks/hose/release" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d "{$(grep -o '"lease":"[^"]*"' /tmp/lease)}"
# prints: {"released":true}

curl -s -X POST "$URL/distributed-lock/garden/fences/pond/check" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"fence":8}'
# prints: {"accepted":true,"highest":8}

curl -s -X POST "$URL/distributed-lock/garden/fences/pond/check" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"fence":7}'
# prints: {"type":"urn:edge-kv:problem:stale_fence","title":"Stale fencing token","status":409,"code":"stale_fence","detail":"…","retryable":false,"outcome":"not_applied","highest":8}

curl -s "$URL/distributed-lock/garden/graph" -H "Authorization: Bearer $KEY"
# prints: {"edges":[],"cycles":[]}

curl -s -X DELETE "$URL/distributed-lock/garden/locks/hose" -H "Authorization: Bearer $KEY"

curl -s "$URL/distributed-lock/garden/forced?limit=10" -H "Authorization: Bearer $KEY"
# prints: {"forced":[],"next":0}

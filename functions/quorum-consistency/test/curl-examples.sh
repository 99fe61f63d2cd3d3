# The HTTP API of quorum-consistency, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -X PUT "$URL/quorum-consistency/keys/greeting" -H "Authorization: Bearer $KEY" -H "Content-Type: text/plain" -d 'hello'
# prints: {"version":"…"}

curl -s "$URL/quorum-consistency/keys/greeting" -H "Authorization: Bearer $KEY"
# prints: hello

curl -s -X PUT "$URL/quorum-consistency/keys/code?ttlMs=60000" -H "Authorization: Bearer $KEY" -H "Content-Type: text/plain" -d '4711'
# prints: {"version":"…"}

curl -s -D - -o /dev/null "$URL/quorum-consistency/keys/code" -H "Authorization: Bearer $KEY" | grep -i kv-expires
# prints: Kv-Expires-In-Ms: …

curl -s -X POST "$URL/quorum-consistency/mget" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"keys":["greeting","nothing"]}'
# prints: {"items":[{"key":"greeting","status":200,"version":"…","contentType":"text/plain","valueBase64":"aGVsbG8="},{"key":"nothing","status":404}]}

curl -s "$URL/quorum-consistency/keys?prefix=gree&limit=100&values=false" -H "Authorization: Bearer $KEY"
# prints: {"items":[{"key":"greeting","version":"…","contentType":"text/plain"}],"cursor":null}

curl -s "$URL/quorum-consistency/keys/greeting/replicas" -H "Authorization: Bearer $KEY"
# prints: {"replicas":[{"node":"node-1","state":"…","version":"…"},{"node":"node-2","state":"…","version":"…"},{"node":"node-3","state":"…","version":"…"}]}

curl -s -X DELETE "$URL/quorum-consistency/keys/greeting" -H "Authorization: Bearer $KEY"

curl -s "$URL/quorum-consistency/hints" -H "Authorization: Bearer $KEY"
# prints: {"nodes":[{"node":"node-1","pending":…,"oldestAt":…,"overflowed":false},{"node":"node-2","pending":…,"oldestAt":…,"overflowed":false},{"node":"node-3","pending":…,"oldestAt":…,"overflowed":false}]}

curl -s -X POST "$URL/quorum-consistency/hints/replay" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{}'
# prints: {"operation":"…"}

curl -s -X POST "$URL/quorum-consistency/repair" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{}'
# prints: {"operation":"…"}

curl -s -X POST "$URL/quorum-consistency/bootstrap" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"discard":true}' | tee /tmp/bootstrap.json
# prints: {"operation":"…"}

until curl -s "$URL/quorum-consistency/operations/$(cut -d '"' -f 4 /tmp/bootstrap.json)" -H "Authorization: Bearer $KEY" | grep -o '"state":"done"'; do sleep 0.2; done
# prints: "state":"done"

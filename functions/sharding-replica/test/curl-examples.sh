# The HTTP API of sharding-replica, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -X PUT "$URL/sharding-replica/keys/greeting" -H "Authorization: Bearer $KEY" -H "Content-Type: text/plain" -d 'hello'
# prints: {"version":"…"}

curl -s "$URL/sharding-replica/keys/greeting?read=replica" -H "Authorization: Bearer $KEY"
# prints: hello

curl -s -X PUT "$URL/sharding-replica/keys/code?ttlMs=60000" -H "Authorization: Bearer $KEY" -H "Content-Type: text/plain" -d '4711'
# prints: {"version":"…"}

curl -s -D - -o /dev/null "$URL/sharding-replica/keys/code" -H "Authorization: Bearer $KEY" | grep -i -o 'kv-expires-in-ms: [0-9]*'
# prints: Kv-Expires-In-Ms: …

curl -s -X POST "$URL/sharding-replica/mset" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"items":[{"key":"a","valueBase64":"MQ=="},{"key":"b","valueBase64":"Mg==","contentType":"text/plain"}]}'
# prints: {"items":[{"key":"a","status":201,"version":"…"},{"key":"b","status":201,"version":"…"}]}

curl -s -X POST "$URL/sharding-replica/mget" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"keys":["b","nothing"]}'
# prints: {"items":[{"key":"b","status":200,"version":"…","valueBase64":"Mg==","contentType":"text/plain"},{"key":"nothing","status":404}]}

curl -s "$URL/sharding-replica/keys?prefix=gree&values=false" -H "Authorization: Bearer $KEY"
# prints: {"items":[{"key":"greeting","version":"…","contentType":"text/plain"}],"cursor":null}

curl -s -X DELETE "$URL/sharding-replica/keys/{greeting,a,b}" -H "Authorization: Bearer $KEY"

curl -s "$URL/sharding-replica/shards/locate?key=greeting" -H "Authorization: Bearer $KEY"
# prints: {"slot":…,"shard":"…"}

curl -s -X POST "$URL/sharding-replica/shards" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"id":"shard-4"}'
# prints: {"migration":"…"}

curl -s "$URL/sharding-replica/migrations/latest" -H "Authorization: Bearer $KEY"
# prints: {"id":"…","phase":"…","movedSlots":…,"totalSlots":256,"copiedKeys":…,"longestPauseMs":…,"trouble":null}

curl -s -X POST "$URL/sharding-replica/migrations/latest/rollback" -H "Authorization: Bearer $KEY"
# prints: {"migration":"…"}

curl -s -X POST "$URL/sharding-replica/bootstrap" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"discard":true}'
# prints: {"emptySlots":0}

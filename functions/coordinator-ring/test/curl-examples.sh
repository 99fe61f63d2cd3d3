# The HTTP API of coordinator-ring, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -X PUT "$URL/coordinator-ring/keys/color" -H "Authorization: Bearer $KEY" -H "Content-Type: text/plain" -H "Kv-Deadline-Ms: 10000" -d 'red'
# prints: {"version":"…"}

curl -s "$URL/coordinator-ring/keys/color" -H "Authorization: Bearer $KEY"
# prints: red

curl -s -X PUT "$URL/coordinator-ring/keys/color" -H "Authorization: Bearer $KEY" -H "If-None-Match: *" -d 'blue' | grep -o '"code":"[a-z_]*"'
# prints: "code":"precondition_failed"

curl -s -X DELETE "$URL/coordinator-ring/keys/color" -H "Authorization: Bearer $KEY"

curl -s -X PUT "$URL/coordinator-ring/keys/code?ttlMs=3600000" -H "Authorization: Bearer $KEY" -d '1234'
# prints: {"version":"…"}

curl -s "$URL/coordinator-ring/mget" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"keys":["code","nothing"]}' | grep -o '"key":"nothing","status":404'
# prints: "key":"nothing","status":404

curl -s "$URL/coordinator-ring/keys?prefix=co&values=false" -H "Authorization: Bearer $KEY"
# prints: {"items":[…],"cursor":null}

curl -s "$URL/coordinator-ring/ring/locate?key=color" -H "Authorization: Bearer $KEY" | grep -o '"partition":[0-9]*'
# prints: "partition":…

curl -s "$URL/coordinator-ring/ring/partitions" -H "Authorization: Bearer $KEY" | grep -o '"leader":"[^"]*"' | head -n 1
# prints: "leader":"…"

curl -s "$URL/coordinator-ring/ring" -H "Authorization: Bearer $KEY" | grep -o '"partitions":256,"virtualNodes":128'
# prints: "partitions":256,"virtualNodes":128

curl -s "$URL/coordinator-ring/ring/events?limit=1" -H "Authorization: Bearer $KEY" | grep -o '"kind":"founded"'
# prints: "kind":"founded"

curl -s -X POST "$URL/coordinator-ring/nodes" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"id":"node-4"}'
# prints: {"operation":"…"}

curl -s -X DELETE "$URL/coordinator-ring/nodes/node-4" -H "Authorization: Bearer $KEY"
# prints: {"operation":"…"}

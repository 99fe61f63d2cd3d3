# The HTTP API of cache-aside, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -X PUT "$URL/cache-aside/items/book-1" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"title":"Dune","stock":3}'
# prints: {"id":"book-1","version":"…"}

curl -s "$URL/cache-aside/items/book-1" -H "Authorization: Bearer $KEY"
# prints: {"title":"Dune","stock":3}

curl -s -D - -o /dev/null "$URL/cache-aside/items/book-1" -H "Authorization: Bearer $KEY" | grep -i cache-status
# prints: Cache-Status: edge-kv; …; ttl=…

curl -s -X POST "$URL/cache-aside/mget" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"ids":["book-1","book-2"]}'
# prints: {"items":[{"id":"book-1","status":200,"version":"…","value":{"title":"Dune","stock":3}},{"id":"book-2","status":404}]}

curl -s "$URL/cache-aside/items?prefix=book-" -H "Authorization: Bearer $KEY"
# prints: {"items":[{"id":"book-1","version":"…","value":{"title":"Dune","stock":3}}],"cursor":null}

curl -s -o /dev/null -w '%{http_code}' -X PUT "$URL/cache-aside/items/book-1" -H "Authorization: Bearer $KEY" -H "If-None-Match: *" -H "Content-Type: application/json" -d '{}'
# prints: 412

curl -s -X PUT "$URL/cache-aside/items/book-1" -H "Authorization: Bearer $KEY" -H "Idempotency-Key: sale-42" -H "Content-Type: application/json" -d '{"title":"Dune","stock":2}'
# prints: {"id":"book-1","version":"…"}

curl -s "$URL/cache-aside/loaded/price-mug" -H "Authorization: Bearer $KEY" -H "Kv-Deadline-Ms: 10000"
# prints: {"grant":"…"}

curl -s -X POST "$URL/cache-aside/invalidate" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"ids":["book-1"]}'
# prints: {"invalidated":…}

curl -s "$URL/cache-aside/stats" -H "Authorization: Bearer $KEY"
# prints: {"hits":…,"misses":…,"stale":…,"fills":…,"coalesced":…,"databaseQueries":…,"outboxPending":…,"breaker":"closed"}

curl -s -X DELETE "$URL/cache-aside/items/book-1" -H "Authorization: Bearer $KEY"

# The HTTP API of bloom-sstable, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -X PUT "$URL/bloom-sstable/stores/plants/keys/oak" -H "Authorization: Bearer $KEY" -H "Content-Type: text/plain" -d 'tall'
# prints: {"version":"…"}

curl -s "$URL/bloom-sstable/stores/plants/keys/oak" -H "Authorization: Bearer $KEY"
# prints: tall

curl -s "$URL/bloom-sstable/stores?prefix=plants" -H "Authorization: Bearer $KEY"
# prints: {"stores":[{"store":"plants"}],"cursor":null}

curl -s -X PUT "$URL/bloom-sstable/stores/plants/keys/cut-flowers?ttlMs=60000" -H "Authorization: Bearer $KEY" -d 'fresh'
# prints: {"version":"…"}

curl -s -X POST "$URL/bloom-sstable/stores/plants/batch" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"operations":[{"put":{"key":"fern","valueBase64":"bG93"}},{"delete":{"key":"moss"}}]}'
# prints: {"version":"…"}

curl -s -X POST "$URL/bloom-sstable/stores/plants/keys/buds/increment" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"by":3,"ttlMs":60000}'
# prints: {"value":…}

curl -s -X POST "$URL/bloom-sstable/stores/plants/mget" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"keys":["fern","moss"]}'
# prints: {"items":[{"key":"fern","status":200,"version":"…","contentType":"application/octet-stream","valueBase64":"bG93"},{"key":"moss","status":404}]}

curl -s "$URL/bloom-sstable/stores/plants/keys?prefix=f&limit=10" -H "Authorization: Bearer $KEY"
# prints: {"items":[{"key":"fern","version":"…","contentType":"application/octet-stream","valueBase64":"bG93"}],"cursor":null}

curl -s "$URL/bloom-sstable/stores/plants/keys?reverse=true&limit=1&values=false" -H "Authorization: Bearer $KEY"
# prints: {"items":[{"key":"oak","version":"…","contentType":"text/plain","valueBase64":""}],"cursor":"…"}

curl -s -X DELETE "$URL/bloom-sstable/stores/plants/keys/oak" -H "Authorization: Bearer $KEY"

curl -s -X POST "$URL/bloom-sstable/stores/plants/flush" -H "Authorization: Bearer $KEY"
# prints: {}

curl -s -X POST "$URL/bloom-sstable/stores/plants/compact" -H "Authorization: Bearer $KEY"
# prints: {}

curl -s -X POST "$URL/bloom-sstable/stores/plants/verify" -H "Authorization: Bearer $KEY"
# prints: {"blocks":…,"corrupt":[],"cursor":null}

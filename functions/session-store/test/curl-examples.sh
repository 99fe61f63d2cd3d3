# The HTTP API of session-store, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -c /tmp/sid -X POST "$URL/session-store/sessions" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"userId":"ann","data":{"theme":"dark"},"device":"Ann’s phone"}'
# prints: {"publicId":"…","createdAt":…,"idleExpiresAt":…,"absoluteExpiresAt":…}

curl -s -b /tmp/sid --etag-save /tmp/etag "$URL/session-store/session" -H "Authorization: Bearer $KEY"
# prints: {"publicId":"…","createdAt":…,"idleExpiresAt":…,"absoluteExpiresAt":…,"userId":"ann","data":{"theme":"dark"},"cart":{},"skus":[],"version":"1","lastSeenAt":…}

curl -s -o /dev/null -w '%{http_code}' -X POST "$URL/session-store/sessions" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"userId":"bob","idleMs":2592000000,"absoluteMs":31536000000}'
# prints: 201

curl -s -o /dev/null -c /tmp/visitor -X POST "$URL/session-store/sessions" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"userId":"visitor-7f3a","guest":true,"data":{"coupon":"A1"}}'

curl -s -b /tmp/visitor -c /tmp/visitor -X POST "$URL/session-store/sessions" -H "Authorization: Bearer $KEY" -H "Origin: $URL" -H "Content-Type: application/json" -d '{"userId":"bob","adopt":true}'
# prints: {"publicId":"…","createdAt":…,"idleExpiresAt":…,"absoluteExpiresAt":…,"adopted":true}

curl -s -b /tmp/sid -X PATCH "$URL/session-store/session" -H "Authorization: Bearer $KEY" -H "Origin: $URL" -H "Content-Type: application/json" -H "If-Match: $(cat /tmp/etag)" -d '{"set":{"step":2,"address":{"city":"Bern"}},"unset":["theme"]}'
# prints: {"version":"2"}

curl -s -o /dev/null -w '%{http_code}' -b /tmp/sid -X PATCH "$URL/session-store/session" -H "Origin: $URL" -H "Content-Type: application/json" -d '{"set":{"role":"admin"}}'
# prints: 401

curl -s -b /tmp/sid -X PUT "$URL/session-store/session/cart/pen" -H "Origin: $URL" -H "Content-Type: application/json" -d '{"quantity":2}'
# prints: {"cart":{"pen":2},"skus":["pen"]}

curl -s -b /tmp/sid -X POST "$URL/session-store/session/cart/cup/add" -H "Origin: $URL" -H "Content-Type: application/json" -H "Idempotency-Key: click-1" -d '{"quantity":1}'
# prints: {"cart":{"pen":2,"cup":1},"skus":["pen","cup"]}

curl -s -b /tmp/sid -X POST "$URL/session-store/session/cart/cup/add" -H "Origin: $URL" -H "Content-Type: application/json" -d '{"quantity":-1}'
# prints: {"cart":{"pen":2},"skus":["pen"]}

curl -s -b /tmp/sid "$URL/session-store/session/cart"
# prints: {"cart":{"pen":2},"skus":["pen"]}

curl -s -b /tmp/sid -X DELETE "$URL/session-store/session/cart/pen" -H "Origin: $URL"

curl -s -b /tmp/sid -c /tmp/sid -X POST "$URL/session-store/session/rotate" -H "Authorization: Bearer $KEY" -H "Origin: $URL" -H "Content-Type: application/json" -d '{"reason":"login"}'
# prints: {"publicId":"…","createdAt":…,"idleExpiresAt":…,"absoluteExpiresAt":…}

curl -s -b /tmp/sid "$URL/session-store/sessions"
# prints: {"sessions":[{"publicId":"…","device":"Ann’s phone","createdAt":…,"lastSeenAt":…,"current":true}]}

curl -s -b /tmp/sid -X DELETE "$URL/session-store/sessions" -H "Origin: $URL"
# prints: {"ended":0}

curl -s -b /tmp/sid -c /tmp/sid -X DELETE "$URL/session-store/session" -H "Origin: $URL"

curl -s "$URL/session-store/users/ann/sessions" -H "Authorization: Bearer $KEY"
# prints: {"sessions":[…]}

curl -s -X DELETE "$URL/session-store/users/ann/sessions" -H "Authorization: Bearer $KEY"
# prints: {"ended":…}

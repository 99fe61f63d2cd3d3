# The HTTP API of rate-limiting, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -X PUT "$URL/rate-limiting/policies/demo" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"algorithm":"gcra","limit":2,"windowMs":3600000,"onError":"closed"}'
# prints: {"policy":"demo","algorithm":"gcra","limit":2,"windowMs":3600000,"burst":2,"onError":"closed","revision":…}

curl -s -X POST "$URL/rate-limiting/policies/demo/check" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"key":"ann"}'
# prints: {"allowed":true,"limit":2,"remaining":1,"resetMs":1800000,"retryAfterMs":0}

curl -s -X POST "$URL/rate-limiting/policies/demo/check" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"key":"ann","cost":2}'
# prints: {"allowed":false,"limit":2,"remaining":1,"resetMs":…,"retryAfterMs":…}

curl -s -X PUT "$URL/rate-limiting/policies/demo-day" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"algorithm":"gcra","limit":1000,"windowMs":86400000,"burst":10,"onError":"open"}'
# prints: {"policy":"demo-day","algorithm":"gcra","limit":1000,"windowMs":86400000,"burst":10,"onError":"open","revision":…}

curl -s -X POST "$URL/rate-limiting/check" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"checks":[{"policy":"demo","key":"ann"},{"policy":"demo-day","key":"ann","cost":5}]}'
# prints: {"allowed":true,"results":[{"allowed":true,"limit":2,"remaining":0,"resetMs":…,"retryAfterMs":0},{"allowed":true,"limit":1000,"remaining":5,"resetMs":432000,"retryAfterMs":0}]}

curl -s -X PUT "$URL/rate-limiting/policies/demo-plan" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"algorithm":"quota","limit":10000,"period":"month","timeZone":"Europe/Berlin","onError":"open"}'
# prints: {"policy":"demo-plan","algorithm":"quota","limit":10000,"windowMs":2678400000,"burst":10000,"onError":"open","period":"month","timeZone":"Europe/Berlin","revision":…}

curl -s -X POST "$URL/rate-limiting/policies/demo-plan/check" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"key":"ann"}'
# prints: {"allowed":true,"limit":10000,"remaining":9999,"resetMs":…,"retryAfterMs":0}

curl -s -X POST "$URL/rate-limiting/policies/demo-day/settle" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"key":"ann","units":-3}'
# prints: {"settled":-3,"allowed":true,"limit":1000,"remaining":8,"resetMs":…,"retryAfterMs":0}

curl -s "$URL/rate-limiting/policies/demo/keys/ann" -H "Authorization: Bearer $KEY"
# prints: {"allowed":false,"limit":2,"remaining":0,"resetMs":…,"retryAfterMs":…}

curl -s -X DELETE "$URL/rate-limiting/policies/demo/keys/ann" -H "Authorization: Bearer $KEY"

curl -s -X DELETE "$URL/rate-limiting/policies/demo-day/keys/ann" -H "Authorization: Bearer $KEY"

curl -s "$URL/rate-limiting/protected" -H "Authorization: Bearer $KEY"
# prints: {"ok":true}

curl -s -X POST "$URL/rate-limiting/upstash?key=ann" -H "Authorization: Bearer $KEY"
# prints: {"ok":true}

curl -s -X DELETE "$URL/rate-limiting/policies/demo-plan" -H "Authorization: Bearer $KEY"

curl -s -X DELETE "$URL/rate-limiting/policies/demo" -H "Authorization: Bearer $KEY"

curl -s -X DELETE "$URL/rate-limiting/policies/demo-day" -H "Authorization: Bearer $KEY"

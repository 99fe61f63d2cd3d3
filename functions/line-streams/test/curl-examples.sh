# The HTTP API of line-streams, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -X PUT "$URL/line-streams/topics/demo" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"partitions":2,"retentionMs":86400000}'
# prints: {"topic":"demo","partitions":2,"maxLength":null,"retentionMs":86400000,"createdAt":…}

curl -s -X PUT "$URL/line-streams/topics/demo/groups/mails" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"from":"earliest","visibilityMs":1000,"maxDeliveries":1,"ordered":true}'
# prints: {"topic":"demo","group":"mails","from":"earliest","visibilityMs":1000,"maxDeliveries":1,"ordered":true,"createdAt":…}

curl -s -X POST "$URL/line-streams/topics/demo/messages" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"key":"customer-7","payload":{"order":1}}'
# prints: {"id":"…","partition":…}

curl -s -X POST "$URL/line-streams/topics/demo/groups/mails/poll" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"consumer":"ann","max":1,"waitMs":0}' | tee /tmp/message.json
# prints: {"messages":[{"id":"…","partition":…,"key":"customer-7","payload":{"order":1},"deliveries":1,"receipt":"…","producedAt":…}]}

curl -s -X POST "$URL/line-streams/topics/demo/groups/mails/ack" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d "{\"receipts\":[$(grep -o '"1\.[^"]*"' /tmp/message.json)]}"
# prints: {"results":[{"receipt":"…","status":"ok"}]}

curl -s "$URL/line-streams/topics?prefix=demo" -H "Authorization: Bearer $KEY"
# prints: {"topics":[{"topic":"demo"}],"cursor":null}

curl -s -X POST "$URL/line-streams/topics/demo/messages" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"messages":[{"key":"customer-7","payload":{"order":2}},{"key":"customer-7","payload":{"order":3}}]}'
# prints: {"results":[{"id":"…","partition":…},{"id":"…","partition":…}]}

curl -s -X POST "$URL/line-streams/topics/demo/groups/mails/poll" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"consumer":"ann","max":1,"waitMs":0}' | tee /tmp/message.json
# prints: {"messages":[{"id":"…","partition":…,"key":"customer-7","payload":{"order":2},"deliveries":1,"receipt":"…","producedAt":…}]}

curl -s -X POST "$URL/line-streams/topics/demo/groups/mails/extend" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d "{\"receipts\":[$(grep -o '"1\.[^"]*"' /tmp/message.json)],\"visibilityMs\":1000}"; rm /tmp/message.json; sleep 1.1
# prints: {"results":[{"receipt":"…","status":"ok"}]}

curl -s -X POST "$URL/line-streams/topics/demo/groups/mails/poll" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"consumer":"bob","max":1,"waitMs":0}'
# prints: {"messages":[{"id":"…","partition":…,"key":"customer-7","payload":{"order":3},"deliveries":1,"receipt":"…","producedAt":…}]}

curl -s "$URL/line-streams/topics/demo/groups/mails/pending?consumer=bob" -H "Authorization: Bearer $KEY"
# prints: {"pending":[{"id":"…","partition":…,"consumer":"bob","deliveries":1,"idleMs":…}],"cursor":null}

curl -s "$URL/line-streams/topics/demo/stats" -H "Authorization: Bearer $KEY"
# prints: {"length":3,"partitions":[…],"delayed":0,"groups":[{"group":"mails","lag":0,"lagIsExact":true,"pending":1,"oldestPendingMs":…,"dead":1,"failing":…,"consumers":[{"consumer":"ann","pending":0,"idleMs":…,"alive":true},{"consumer":"bob","pending":1,"idleMs":…,"alive":true}]}]}

curl -s -X POST "$URL/line-streams/topics/demo/groups/mails/reassign" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"from":"bob","to":"ann","minIdleMs":0}'
# prints: {"moved":1}

curl -s -X DELETE "$URL/line-streams/topics/demo/groups/mails/consumers/bob" -H "Authorization: Bearer $KEY"
# prints: {"transferred":0}

curl -s "$URL/line-streams/topics/demo/groups/mails/dead-letters?limit=10" -H "Authorization: Bearer $KEY"
# prints: {"deadLetters":[{"id":"…","partition":…,"key":"customer-7","payload":{"order":2},"deliveries":1,"consumer":"ann","cause":"max_deliveries","producedAt":…,"diedAt":…}],"cursor":null}

curl -s -X POST "$URL/line-streams/topics/demo/groups/mails/dead-letters/redrive" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{}'
# prints: {"redriven":1}

curl -s -X POST "$URL/line-streams/topics/demo/messages" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -H "Idempotency-Key: order-4" -d '{"key":"customer-7","payload":{"order":4}}'
# prints: {"id":"…","partition":…}

curl -s -X POST "$URL/line-streams/topics/demo/messages" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"key":"customer-7","payload":{"remind":4},"delayMs":3600000}'
# prints: {"id":"delayed-…","partition":…,"deliverAt":…}

curl -s "$URL/line-streams/topics/demo" -H "Authorization: Bearer $KEY"
# prints: {"topic":"demo","partitions":2,"maxLength":null,"retentionMs":86400000,"createdAt":…,"delayed":1}

curl -s -X DELETE "$URL/line-streams/topics/demo/groups/mails" -H "Authorization: Bearer $KEY"

curl -s -X DELETE "$URL/line-streams/topics/demo" -H "Authorization: Bearer $KEY"

# The HTTP API of leaderboard, in order. Set URL and KEY as `npm start` prints them.
# `# prints:` gives the expected output, with … for any value and […] for any list.

curl -s -X PUT "$URL/leaderboard/boards/demo" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"order":"desc","mode":"best","tie":"earliest","windows":["daily","weekly"]}'
# prints: {"board":"demo","order":"desc","mode":"best","tie":"earliest","windows":["daily","weekly"],"rankMode":"ordinal","revision":"…","createdAt":…}

curl -s -X POST "$URL/leaderboard/boards/demo/scores" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"member":"ann","score":1200,"metadata":{"nickname":"Ann"}}'
# prints: {"applied":true,"previous":null,"score":1200,"rank":1,"total":1}

curl -s "$URL/leaderboard/boards?prefix=demo" -H "Authorization: Bearer $KEY"
# prints: {"boards":[{"board":"demo"}],"cursor":…}

curl -s -X POST "$URL/leaderboard/boards/demo/scores/batch" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"scores":[{"member":"bob","score":1500},{"member":"cid","score":1200},{"member":"ann","score":900}]}'
# prints: {"results":[{"applied":true,"previous":null,"score":1500,"rank":1,"total":2},{"applied":true,"previous":null,"score":1200,"rank":3,"total":3},{"applied":false,"previous":1200,"score":1200,"rank":2,"total":3}]}

curl -s "$URL/leaderboard/boards/demo/top?limit=2" -H "Authorization: Bearer $KEY"
# prints: {"entries":[{"rank":1,"member":"bob","score":1500},{"rank":2,"member":"ann","score":1200,"metadata":{"nickname":"Ann"}}],"total":3,"cursor":"…"}

curl -s "$URL/leaderboard/boards/demo/members/ann" -H "Authorization: Bearer $KEY"
# prints: {"rank":2,"member":"ann","score":1200,"total":3}

curl -s "$URL/leaderboard/boards/demo/members/cid/around?radius=1&window=weekly" -H "Authorization: Bearer $KEY"
# prints: {"entries":[{"rank":1,"member":"bob","score":1500},{"rank":2,"member":"ann","score":1200,"metadata":{"nickname":"Ann"}},{"rank":3,"member":"cid","score":1200}],"total":3,"endsAt":…}

curl -s "$URL/leaderboard/boards/demo/range?from=2&to=3" -H "Authorization: Bearer $KEY"
# prints: {"entries":[{"rank":2,"member":"ann","score":1200,"metadata":{"nickname":"Ann"}},{"rank":3,"member":"cid","score":1200}],"total":3}

curl -s -X POST "$URL/leaderboard/boards/demo/members/ranks" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"members":["cid","dan"]}'
# prints: {"entries":[{"member":"cid","rank":3,"score":1200},{"member":"dan","rank":null,"score":null}]}

curl -s -X POST "$URL/leaderboard/boards/demo/rank-among" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"members":["cid","ann","dan"]}'
# prints: {"entries":[{"rank":1,"member":"ann","score":1200,"metadata":{"nickname":"Ann"}},{"rank":2,"member":"cid","score":1200}],"unknown":["dan"]}

curl -s -o /dev/null -w '%{http_code}' -X PATCH "$URL/leaderboard/boards/demo/members/ann" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"metadata":{"nickname":"Annie"}}'
# prints: 204

curl -s -o /dev/null -w '%{http_code}' -X POST "$URL/leaderboard/boards/demo/restore" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -d '{"scores":[{"member":"cid","score":1200}]}'
# prints: 204

curl -s -X POST "$URL/leaderboard/boards/demo/scores" -H "Authorization: Bearer $KEY" -H "Content-Type: application/json" -H "Idempotency-Key: match-1" -d '{"member":"dan","score":700}'
# prints: {"applied":true,"previous":null,"score":700,"rank":4,"total":4}

curl -s -X DELETE "$URL/leaderboard/boards/demo/members/dan" -H "Authorization: Bearer $KEY"

curl -s -X POST "$URL/leaderboard/boards/demo/reset" -H "Authorization: Bearer $KEY"
# prints: {"removed":3}

curl -s -X DELETE "$URL/leaderboard/boards/demo" -H "Authorization: Bearer $KEY"

#!/bin/sh
# Tests the local Postgres with tools that are too large to install with the project: drizzle-kit and Prisma, with two
# migrations each, and psql if it is installed. It needs the network, so only `npm run nightly` runs it.
#
#   npm run exec -- --single-database -- sh local/stack/neon-http/test/tools.sh
set -eu
case $DATABASE_URL in
  *@127.0.0.1:* | *@localhost:*) ;;
  *) echo "This script changes tables, so DATABASE_URL must be that of a local stack." >&2 && exit 1 ;;
esac
CHECKPOINT_DISABLE=1
export CHECKPOINT_DISABLE
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
echo '{"private":true,"type":"module"}' > package.json
npm install --no-audit --no-fund drizzle-kit@0.31.11 drizzle-orm@0.45.4 pg@8.23.1 prisma@7.10.0

if command -v psql; then psql "$DATABASE_URL" -c "SELECT version()"; fi

cat > drizzle.config.ts << 'END'
export default { dialect: "postgresql", schema: "./schema.ts", tablesFilter: ["tried_*"], dbCredentials: { url: process.env.DATABASE_URL } };
END
for columns in "name: text()" "name: text(), email: text()"; do
  cat > schema.ts << END
import { pgTable, serial, text } from "drizzle-orm/pg-core";
export const people = pgTable("tried_drizzle", { id: serial().primaryKey(), $columns });
END
  npx drizzle-kit push --force
done

# Prisma wants a database of its own.
DATABASE_URL=${DATABASE_URL%/*}/neondb
mkdir prisma
cat > prisma.config.ts << 'END'
export default { schema: "prisma/schema.prisma", datasource: { url: process.env.DATABASE_URL } };
END
for migration in first second; do
  cat > prisma/schema.prisma << END
datasource db {
  provider = "postgresql"
}
model TriedPrisma {
  id Int @id
  $migration String?
}
END
  npx prisma migrate dev --name "$migration"
done
echo "All tools work."

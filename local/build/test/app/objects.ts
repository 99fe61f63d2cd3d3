/**
 * @module
 * A Worker without Hono that uses one pattern through the library.
 */
import { KvError, patternsOf } from "edge-kv-patterns";
import { leaderboard } from "edge-kv-patterns/leaderboard";

const patterns = patternsOf(leaderboard);

export default {
  async fetch(request, env) {
    const score = Number(new URL(request.url).searchParams.get("score"));
    const arena = patterns(env).leaderboard("arena", {
      order: "desc",
      mode: "increment",
      tie: "earliest",
    });
    try {
      return Response.json(await arena.submit("ada", score, { deadlineMs: undefined }));
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      return new Response(error.code, { status: error.status });
    }
  },
} satisfies ExportedHandler<object>;

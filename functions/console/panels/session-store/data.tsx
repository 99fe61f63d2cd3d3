/**
 * @module
 * The session store's data view: signed-in users and their devices, with buttons that end sessions.
 */

import { formatCount } from "../../../../shared/kernel/format-count.ts";
import type { DataProps } from "../../app/panels.ts";
import { Browser } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded } from "../../view/data/data-loader.tsx";
import { formatTime, Table } from "../../view/data/layout-parts.tsx";

const SESSIONS = "/session-store/users/{userId}/sessions";

export function Data({ kv }: DataProps) {
  const lookUp = async (userId: string) => {
    const { data, error } = await kv.request(`GET ${SESSIONS}`, { path: { userId } });
    if (!data?.sessions.length) return { error };
    return { data: { name: userId, note: formatCount(data.sessions.length, "session") } };
  };
  return (
    <Browser
      title="Users"
      about="Signed-in users, by the userId that your backend sent. Choose one to see their devices."
      load={({ prefix: _, ...query }) => kv.request("GET /session-store/users", { query })}
      entries={({ users }) =>
        users.map(({ userId, guest, sessions }) => ({
          name: userId,
          note: guest ? "guest" : formatCount(sessions, "session"),
        }))
      }
      lookUp={lookUp}
      isExpensive
      opensAnyName
    >
      {(userId) => <Sessions kv={kv} userId={userId} />}
    </Browser>
  );
}

function Sessions({ kv, userId }: Pick<DataProps, "kv"> & { readonly userId: string }) {
  return (
    <Loaded load={() => kv.request(`GET ${SESSIONS}`, { path: { userId } })}>
      {({ sessions }) => (
        <>
          <Table
            title={`Sessions of ${userId}`}
            rows={sessions}
            keyOf={({ publicId }) => publicId}
            empty={`${userId} is not signed in anywhere.`}
            columns={{
              Device: ({ device }) => device ?? "no name",
              "Signed in": ({ createdAt }) => formatTime(createdAt),
              "Last seen": ({ lastSeenAt }) => formatTime(lastSeenAt),
            }}
            actions={({ publicId, device, createdAt }) => (
              <Command
                label="End"
                button="End the session"
                isHarmful
                description={`From the next request on, ${userId} is signed out ${device ? `on ${device}` : `of the session that began on ${formatTime(createdAt)}`}. The fields and the cart of this session are deleted.`}
                run={() =>
                  kv.request(`DELETE ${SESSIONS}/{publicId}`, { path: { userId, publicId } })
                }
                done="Session ended."
              />
            )}
          />
          <p class="soft">
            “Last seen” can lag by up to 3 minutes, or by up to a day for long-lived sessions.
          </p>
          {sessions.length > 0 && (
            <Command
              label="End all sessions"
              isHarmful
              description={`${userId} is signed out on every device from the next request on. The fields and carts of these sessions are deleted.`}
              run={() => kv.request(`DELETE ${SESSIONS}`, { path: { userId } })}
              done="All sessions ended."
            />
          )}
        </>
      )}
    </Loaded>
  );
}

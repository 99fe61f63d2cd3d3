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
import { unwrap } from "../../view/unwrap.ts";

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
  const list = () => kv.request(`GET ${SESSIONS}`, { path: { userId } });
  /** Ends those of the shown sessions that are still active. The service does not tell whether one was. */
  const end = async (shown: readonly { readonly publicId: string }[]) => {
    const { sessions } = await unwrap(list());
    const active = sessions.filter((one) =>
      shown.some(({ publicId }) => publicId === one.publicId),
    );
    for (const { publicId } of active)
      await unwrap(kv.request(`DELETE ${SESSIONS}/{publicId}`, { path: { userId, publicId } }));
    return { data: { ended: active.length, others: sessions.length - active.length } };
  };
  return (
    <Loaded load={list}>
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
                run={() => end([{ publicId }])}
                done={({ ended }) =>
                  ended > 0 ? "Session ended." : "This session had already ended."
                }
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
              description={`From the next request on, ${userId} is signed out of ${formatCount(sessions.length, "session")}, whose fields and carts are deleted. A later sign-in is left alone.`}
              run={() => end(sessions)}
              done={({ ended, others }) =>
                `Ended ${formatCount(ended, "session")}.${others > 0 ? ` ${userId} has signed in again, and still has ${formatCount(others, "session")}.` : ""}`
              }
            />
          )}
        </>
      )}
    </Loaded>
  );
}

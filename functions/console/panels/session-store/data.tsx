/** @module Who is signed in, on which devices, and how to end that. */
import type { DataProps } from "../../app/panels.ts";
import { Browser } from "../../view/data/browser.tsx";
import { Command } from "../../view/data/command-button.tsx";
import { Loaded } from "../../view/data/data-loader.tsx";
import { counted, Table, when } from "../../view/data/layout-parts.tsx";

const SESSIONS = "/session-store/users/{userId}/sessions";

export function Data({ kv }: DataProps) {
  return (
    <Browser
      title="Users"
      about="Those who are signed in, by the userId that your backend has sent. Choose one to see the devices."
      load={({ prefix: _, ...query }) => kv.request("GET /session-store/users", { query })}
      entries={({ users }) =>
        users.map(({ userId, guest, sessions }) => ({
          name: userId,
          note: guest ? "guest" : counted(sessions, "session"),
        }))
      }
      isCostly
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
              "Signed in": ({ createdAt }) => when(createdAt),
              "Last seen": ({ lastSeenAt }) => when(lastSeenAt),
            }}
            actions={({ publicId, device }) => (
              <Command
                label="End"
                button="End the session"
                isHarmful
                says={`${userId} is signed out on ${device ?? "this device"} with the next request. The fields and the cart of this session are deleted.`}
                run={() =>
                  kv.request(`DELETE ${SESSIONS}/{publicId}`, { path: { userId, publicId } })
                }
                done="The session is ended."
              />
            )}
          />
          <p class="soft">
            A user may have been here up to 15 minutes after “last seen”, and up to a day in a
            session that stays signed in for long.
          </p>
          {sessions.length > 1 && (
            <Command
              label="End all sessions"
              isHarmful
              says={`${userId} is signed out on every device with the next request. The fields and carts of these sessions are deleted.`}
              run={() => kv.request(`DELETE ${SESSIONS}`, { path: { userId } })}
              done="All sessions are ended."
            />
          )}
        </>
      )}
    </Loaded>
  );
}

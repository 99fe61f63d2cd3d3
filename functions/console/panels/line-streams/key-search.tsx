/** @module One search for a key's messages, in every state and every group of a topic. */

import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { currentRoute } from "../../app/hash-route.ts";
import { refresh } from "../../view/data/data-loader.tsx";
import { displayName } from "../../view/data/display-name.ts";
import { isAllowed } from "../../view/key-scopes.ts";
import { FoundDeadLetters } from "./dead-letters.tsx";
import { PauseOrResume } from "./message-commands.tsx";
import {
  DelayedMessages,
  InFlightMessages,
  RetainedMessages,
  WaitingMessages,
} from "./messages.tsx";
import type { Group, TopicProps } from "./queue-api.ts";

interface KeySearchProps extends TopicProps {
  readonly groups: readonly Group[];
  /** Shown while there is no search. */
  readonly children: ComponentChildren;
}

export function KeySearch({ groups, children, ...topic }: KeySearchProps) {
  const searched = useSignal("");
  const form = useRef<HTMLFormElement>(null);
  // The results would hide the group that a link has opened.
  useLayoutEffect(() => form.current?.reset(), [currentRoute.value]);
  const submit = (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    searched.value = String(new FormData(event.currentTarget).get("key"));
    refresh();
  };
  const searchedKey = searched.value;
  if (!isAllowed("write")) {
    return (
      <>
        <p class="soft">
          Payloads, keys and errors are hidden. To see or search them, use an API key that also has
          the scope "write".
        </p>
        {children}
      </>
    );
  }
  return (
    <>
      <form class="key-search" ref={form} onSubmit={submit} onReset={() => (searched.value = "")}>
        <input
          name="key"
          placeholder="Exact message key"
          aria-label="Find messages by key"
          autocapitalize="off"
          spellcheck={false}
        />
        <button type="submit" class="action">
          Find
        </button>
        {searchedKey !== "" && (
          <button type="reset" class="action">
            Clear
          </button>
        )}
      </form>
      {searchedKey === "" ? (
        children
      ) : (
        // A new `key` discards the previous search's cursors and late responses.
        <section key={searchedKey} class="key-results" aria-label="Search results" tabIndex={-1}>
          <h3>Messages with the key “{searchedKey}”</h3>
          <DelayedMessages {...topic} searchedKey={searchedKey} />
          {groups.map((stats) => (
            <GroupResults key={stats.group} {...topic} stats={stats} searchedKey={searchedKey} />
          ))}
          <RetainedMessages {...topic} searchedKey={searchedKey} />
        </section>
      )}
    </>
  );
}

function GroupResults({
  stats,
  searchedKey,
  ...topic
}: TopicProps & { readonly stats: Group; readonly searchedKey: string }) {
  const group = { ...topic, group: stats.group };
  const title = `Group ${displayName(stats.group)}`;
  const isPaused = stats.pausedAt !== undefined;
  return (
    <section aria-label={title}>
      <div class="top">
        <h4>
          {title} {isPaused && <span class="bad">(paused)</span>}
        </h4>
        <PauseOrResume {...group} isPaused={isPaused} />
      </div>
      <WaitingMessages {...group} searchedKey={searchedKey} />
      <InFlightMessages {...group} searchedKey={searchedKey} isPaused={isPaused} />
      <FoundDeadLetters {...group} searchedKey={searchedKey} isPaused={isPaused} />
    </section>
  );
}

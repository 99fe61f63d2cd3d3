/**
 * @module
 * Switches the tenant of the `console` command's page. The tenant is in the query string, so each tab has its own, and a
 * switch loads a new document, which no response, dialog or timer of the previous tenant can reach.
 */
import { useSignal } from "@preact/signals";
import type { Client } from "../../../shared/client/index.ts";
import { PLAIN_NAME, PLAIN_NAME_RULE } from "../../../shared/kernel/name-rule.ts";
import { Paged } from "../view/data/data-loader.tsx";
import { currentRoute, linkTo } from "./hash-route.ts";

export function linkToTenant(tenant: string, route: readonly string[]): string {
  return `/?${new URLSearchParams({ tenant })}${linkTo(...route)}`;
}

export function TenantPicker({ kv }: { readonly kv: Client }) {
  const text = useSignal("");
  const name = text.value.trim();
  const isValid = PLAIN_NAME.test(name);
  // Stay in the section, but close its entry, which belongs to the previous tenant.
  const link = (tenant: string) => linkToTenant(tenant, currentRoute.value.slice(0, 2));
  const isFound = (tenant: string) => tenant.includes(name);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (isValid) location.assign(link(name));
  };
  return (
    <section class="names" aria-label="Tenants">
      <form onSubmit={submit}>
        <input
          aria-label="Tenant name"
          placeholder="Tenant name"
          required
          autocapitalize="off"
          spellcheck={false}
          onInput={({ currentTarget }) => (text.value = currentTarget.value)}
        />
        <button type="submit" class="action">
          Switch
        </button>
      </form>
      {name !== "" && !isValid && (
        <p class="problem" role="alert">
          A tenant's name {PLAIN_NAME_RULE}
        </p>
      )}
      <Paged
        load={(query) => kv.request("GET /tenants", { query })}
        rows={({ tenants }) => tenants}
        isFound={isFound}
      >
        {({ rows }, more) => (
          <>
            <ul>
              {rows
                .filter(isFound)
                .toSorted()
                .map((tenant) => (
                  <li key={tenant}>
                    <a href={link(tenant)}>
                      <b>{tenant}</b>
                    </a>
                  </li>
                ))}
            </ul>
            <footer>
              <p>
                Only tenants with an API key, boards, policies, topics, items or stores are listed.
                To open any other, enter its name.
              </p>
              {more}
            </footer>
          </>
        )}
      </Paged>
    </section>
  );
}

/** @module The Worker's firing alerts, above every section of the `console` command's page. */

import type { AlertingGroup, ConsoleAlert, ConsoleTarget } from "../../../shared/tooling.ts";
import { displayName } from "../view/data/display-name.ts";
import { linkTo } from "./hash-route.ts";
import { linkToTenant } from "./tenant-picker.tsx";

interface FiringAlertsProps {
  readonly alerts: readonly ConsoleAlert[];
  readonly target: ConsoleTarget;
}

export function FiringAlerts({ alerts, target }: FiringAlertsProps) {
  if (alerts.length === 0) return null;
  const describe = ({ tenant, topic, group }: AlertingGroup) => {
    const text = `Tenant ${tenant}, topic ${displayName(topic)}, group ${displayName(group)}`;
    const route = ["line-streams", "data", topic, group];
    const href =
      tenant === target.tenant
        ? linkTo(...route)
        : target.canSwitchTenants && linkToTenant(tenant, route);
    const canOpen = href !== false && target.patterns.includes("line-streams");
    return <li key={text}>{canOpen ? <a href={href}>{text}</a> : text}</li>;
  };
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need it to scroll a long list.
    <section class="alerts" aria-label="Firing alerts" tabIndex={0}>
      <h2>Firing alerts, across all tenants</h2>
      {alerts.map(({ cause, detail, groups = [] }) => (
        <div key={cause + detail}>
          <code class="bad">{cause}</code> {detail}
          {groups.length > 0 && <ul>{groups.map(describe)}</ul>}
        </div>
      ))}
      {alerts.some(({ groups }) => groups === undefined) && (
        <div class="soft">
          The affected tenants could not be read from /metrics, which needs the scope
          "operator:read".
        </div>
      )}
    </section>
  );
}

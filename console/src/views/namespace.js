// One namespace: its totals, its replication, and its topics.
/** @import { Caller, NamespaceTabProps, Primary, ViewProps } from "../lib/types.js" */
import { request } from "../lib/api.js";
import { ago } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, FAST_POLL_MS, useLoad } from "../lib/load.js";
import { isAdminOf, scopePath } from "../lib/names.js";
import * as region from "../lib/region.js";
import { link } from "../lib/route.js";
import { totalSum } from "../lib/sums.js";
import { Heading, Notice, Tabs, Totals, LoadStatus, primaryRegion } from "../parts/bits.js";
import { TrafficCharts } from "../parts/chart.js";
import { Acls } from "./acls.js";
import { Amqp } from "./amqp.js";
import { Connectors } from "./connectors.js";
import { CreateTopicButton } from "./create.js";
import { Functions } from "./functions.js";
import { Groups } from "./groups.js";
import { KafkaGroups } from "./kafka.js";
import { MoveButtons } from "./moves.js";
import { Mqtt } from "./mqtt.js";
import { NamespacePermissions } from "./permissions.js";
import { NamespacePolicies } from "./policies.js";
import { TopicList } from "./topics.js";

/** @param {NamespaceTabProps} props */
const TopicsTab = ({ caller, namespace, query }) =>
  html`<${TopicList} caller=${caller} scope=${namespace} query=${query} isTab />`;

/** @param {NamespaceTabProps} props */
const GroupsTab = ({ caller, namespace, query }) =>
  html`<${Groups} caller=${caller} scope=${namespace} query=${query} isTab />`;

/** @param {string} namespace */
async function loadTotals(namespace) {
  const [{ byNode, gaps }, counts] = await Promise.all([region.figures(namespace, ""), region.topicCounts(namespace)]);
  return { gaps, topicCount: counts.total, total: totalSum([...byNode.values()].map((one) => one.total)) };
}

/** @param {string} namespace @returns {Promise<[string[], Primary]>} */
const loadReplication = (namespace) =>
  Promise.all([
    request(`admin/v2/namespaces${scopePath(namespace)}/replication`),
    request(`admin/v2/meridian/geo/homes${scopePath(namespace)}`),
  ]);

/** @param {{ caller: Caller, name: string, regions: string[], primary: Primary }} props */
const Replication = ({ caller, name, regions, primary }) => html`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${regions.join(", ")}${regions.length < 2 && " (not replicated)"}</p>
    ${(regions.length > 1 || primary.home) && html`<p><span class="dim">Primary region</span> ${primaryRegion(primary)}</p>`}
    ${primary.changed_ms && html`<p><span class="dim">Last changed</span> ${ago(primary.changed_ms)}${primary.by && ` by ${primary.by}`}</p>`}
    ${regions.length > 1 && html`<a href=${link("regions")}>Replication status</a>`}
    ${regions.length > 1 && html`<div class="tools"><${MoveButtons} caller=${caller} namespace=${{ name, regions, home: primary }} /></div>`}
  </section>`;

/** Only tenant admins may read the replication settings. @param {{ caller: Caller, namespace: string, isAdmin: boolean }} props */
function Summary({ caller, namespace, isAdmin }) {
  const totals = useLoad(() => loadTotals(namespace), [namespace], FAST_POLL_MS);
  const replication = useLoad(async () => (isAdmin ? loadReplication(namespace) : null), [namespace], SLOW_POLL_MS);
  const [regions, primary] = replication.data ?? [];
  // The tab below reports a missing namespace and nodes that do not respond.
  if (!totals.data) return null;
  return html`
    <${LoadStatus} of=${{ data: {}, error: totals.error ?? replication.error }} />
    <${Totals} ...${totals.data} />
    ${regions && html`<${Replication} caller=${caller} name=${namespace} regions=${regions} primary=${primary} />`}`;
}

/** Each tab receives `NamespaceTabProps`. @type {{ tab: string, title: string, Tab: Function, adminOnly?: boolean }[]} */
const TABS = [
  { tab: "", title: "Topics", Tab: TopicsTab },
  { tab: "subscriptions", title: "Groups", Tab: GroupsTab },
  { tab: "groups", title: "Kafka", Tab: KafkaGroups },
  { tab: "mqtt", title: "MQTT", Tab: Mqtt, adminOnly: true },
  { tab: "amqp", title: "AMQP", Tab: Amqp, adminOnly: true },
  { tab: "functions", title: "Functions", Tab: Functions },
  { tab: "connectors", title: "Connectors", Tab: Connectors },
  { tab: "policies", title: "Policies", Tab: NamespacePolicies, adminOnly: true },
  { tab: "permissions", title: "Permissions", Tab: NamespacePermissions, adminOnly: true },
  { tab: "acls", title: "ACLs", Tab: Acls, adminOnly: true },
];

/** @param {ViewProps} props */
export function Namespace({ caller, query }) {
  const namespace = query.get("name") ?? "";
  if (!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(namespace)) {
    return html`<${Notice} tone="bad">“${namespace}” is not a namespace name: use tenant/namespace.<//>`;
  }
  const [tenant] = namespace.split("/");
  const isAdmin = isAdminOf(caller, tenant);
  const tabs = TABS.filter((one) => isAdmin || !one.adminOnly);
  const shown = tabs.find((one) => one.tab === query.get("tab")) ?? tabs[0];
  const owner = isAdmin ? html`<a href=${link("tenant", { name: tenant })}>${tenant}</a>` : tenant;
  return html`
    <${Heading} title=${namespace} about=${html`Namespace of tenant ${owner}`}>
      <${CreateTopicButton} caller=${caller} scope=${namespace} />
    <//>
    <${Summary} caller=${caller} namespace=${namespace} isAdmin=${isAdmin} />
    <section class="panel">
      <${Tabs} label="Namespace sections" view="namespace" name=${namespace} tabs=${tabs} shown=${shown.tab} />
      <${shown.Tab} caller=${caller} namespace=${namespace} query=${query} />
    </section>
    ${!shown.tab && html`<${TrafficCharts} scope=${namespace} />`}`;
}

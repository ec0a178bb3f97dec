// One namespace: its totals, its replication, and its topics.
/** @import { NamespaceTabProps, ViewProps } from "../lib/types.js" */
import { html } from "../lib/html.js";
import { link } from "../lib/route.js";
import { Heading, Notice, Tabs } from "../parts/bits.js";
import { CreateTopicButton } from "./create.js";
import { NamespacePermissions } from "./permissions.js";
import { NamespacePolicies } from "./policies.js";
import { TopicList } from "./topics.js";

/** @param {NamespaceTabProps} props */
const TopicsTab = ({ caller, namespace, query }) =>
  html`<${TopicList} caller=${caller} scope=${namespace} query=${query} isTab />`;

/** Each tab receives `NamespaceTabProps`. @type {{ tab: string, title: string, Tab: Function, adminOnly?: boolean }[]} */
const TABS = [
  { tab: "", title: "Topics", Tab: TopicsTab },
  { tab: "policies", title: "Policies", Tab: NamespacePolicies, adminOnly: true },
  { tab: "permissions", title: "Permissions", Tab: NamespacePermissions, adminOnly: true },
];

/** @param {ViewProps} props */
export function Namespace({ caller, query }) {
  const namespace = query.get("name") ?? "";
  if (!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(namespace)) {
    return html`<${Notice} tone="bad">“${namespace}” is not a namespace name: use tenant/namespace.<//>`;
  }
  const [tenant] = namespace.split("/");
  const isAdmin = caller.isOperator || caller.tenants.includes(tenant);
  const tabs = TABS.filter((one) => isAdmin || !one.adminOnly);
  const shown = tabs.find((one) => one.tab === query.get("tab")) ?? tabs[0];
  const owner = isAdmin ? html`<a href=${link("tenant", { name: tenant })}>${tenant}</a>` : tenant;
  return html`
    <${Heading} title=${namespace} about=${html`Namespace of tenant ${owner}`}>
      <${CreateTopicButton} caller=${caller} scope=${namespace} />
    <//>
    <section class="panel">
      <${Tabs} label="Namespace sections" view="namespace" name=${namespace} tabs=${tabs} shown=${shown.tab} />
      <${shown.Tab} caller=${caller} namespace=${namespace} query=${query} />
    </section>`;
}

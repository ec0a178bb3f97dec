// The Kafka, MQTT and AMQP pages of the navigation. Each shows one namespace, and offers the others.
/** @import { Caller, ViewProps } from "../lib/types.js" */
import { useEffect } from "preact/hooks";
import { request } from "../lib/api.js";
import { html, withValue } from "../lib/html.js";
import { sessionStore } from "../lib/kept.js";
import { useLoad } from "../lib/load.js";
import { isAdminOf, scopePath } from "../lib/names.js";
import { amend, link } from "../lib/route.js";
import { Heading, LoadStatus } from "../parts/bits.js";
import { Amqp } from "./amqp.js";
import { KafkaGroups } from "./kafka.js";
import { Mqtt } from "./mqtt.js";

/** @param {string} name */
const tenantOf = (name) => name.split("/")[0];

/**
 * The choices, and the namespace that is closest to `wanted`, which may be only a tenant.
 * @param {Caller} caller @param {string} wanted @param {boolean} adminOnly
 */
async function loadChoices(caller, wanted, adminOnly) {
  const granted = adminOnly ? [] : caller.namespaces;
  /** @type {string[]} */
  const tenants = caller.isOperator
    ? await request("admin/v2/tenants")
    : [...new Set([...caller.tenants, ...granted.map(tenantOf)])];
  const tenant = [tenantOf(wanted), "public"].find((one) => tenants.includes(one)) ?? tenants.at(0);
  /** @type {string[]} */
  const namespaces =
    tenant && isAdminOf(caller, tenant)
      ? await request(`admin/v2/namespaces${scopePath(tenant)}`)
      : granted.filter((one) => tenantOf(one) === tenant);
  const closest = [wanted, `${tenant}/default`].find((one) => namespaces.includes(one)) ?? namespaces.at(0);
  return { tenants, tenant, namespaces, closest };
}

/** @param {string} view @param {string} title @param {string} about @param {Function} Tab */
const protocolPage = (view, title, about, Tab, adminOnly = true) =>
  function ProtocolPage(/** @type {ViewProps} */ { caller, scope, query }) {
    const name = query.get("name") ?? "";
    const namespace = /^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(name) ? name : "";
    const last = sessionStore.get("namespace");
    const wanted = name || (!scope || `${last}/`.startsWith(`${scope}/`) ? last : scope);
    const choices = useLoad(() => loadChoices(caller, wanted, adminOnly), [view, name]);
    const { tenants = [], tenant, namespaces = [], closest } = choices.data ?? {};
    useEffect(() => {
      if (namespace) sessionStore.set("namespace", namespace);
      else if (closest) amend({ name: closest });
    }, [namespace, closest]);
    const open = withValue((name) => (location.hash = link(view, { name })));
    return html`
      <${Heading} title=${title} about=${namespace && html`${about} in <a href=${link("namespace", { name })}>${namespace}</a>`}>
        ${tenants.length > 1 && html`<select aria-label="Tenant" value=${tenant} onChange=${open}>${tenants.map((one) => html`<option value=${one}>${one}</option>`)}</select>`}
        ${namespaces.length > 0 && html`<select aria-label="Namespace" value=${namespace} onChange=${open}>${namespaces.map((one) => html`<option value=${one}>${one}</option>`)}</select>`}
      <//>
      ${(!namespace || choices.error) && html`<${LoadStatus} of=${choices} />`}
      ${!namespace && choices.data && !closest && html`<p class="empty">This tenant has no namespace.</p>`}
      ${namespace && html`<section class="panel"><${Tab} caller=${caller} namespace=${namespace} query=${query} /></section>`}`;
  };

export const KafkaPage = protocolPage("kafka", "Kafka", "Consumer groups and share groups", KafkaGroups, false);
export const MqttPage = protocolPage("mqtt", "MQTT", "Sessions and retained messages", Mqtt);
export const AmqpPage = protocolPage("amqp", "AMQP", "Queues, exchanges and bindings", Amqp);

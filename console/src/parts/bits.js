// Small shared components.
/** @import { ComponentChildren } from "preact" */
/** @import { Gap, Primary, Sum } from "../lib/types.js" */
import { useEffect, useRef, useState } from "preact/hooks";
import { count, counted, rate, size } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { splitTopic } from "../lib/names.js";
import { amend, link } from "../lib/route.js";

const TYPING_MS = 250;

/** @typedef {"good" | "warn" | "bad" | "idle"} Tone */

/** @param {{ title: ComponentChildren, about?: ComponentChildren, children?: ComponentChildren }} props */
export const Heading = ({ title, about, children }) => html`
  <div class="heading">
    <div><h1>${title}</h1>${about && html`<p class="dim">${about}</p>`}</div>
    <div class="tools">${children}</div>
  </div>`;

/** @param {{ title: string, tools?: ComponentChildren, children: ComponentChildren }} props */
export const Panel = ({ title, tools, children }) => html`
  <section class="panel" aria-label=${title}>
    <header><h2>${title}</h2><div class="tools">${tools}</div></header>
    ${children}
  </section>`;

/**
 * Links to the tabs of the object `name` in `view`.
 * @param {{ label: string, view: string, name: string, tabs: { tab: string, title: string, badge?: string }[], shown: string }} props
 */
export const Tabs = ({ label, view, name, tabs, shown }) => html`
  <nav class="tabs" aria-label=${label}>
    ${tabs.map(
      ({ tab, title, badge }) => html`
      <a href=${link(view, { name, tab })} aria-current=${tab === shown ? "page" : undefined}>
        ${title} ${badge && html`<span class="tag">${badge}</span>`}</a>`,
    )}
  </nav>`;

/** @param {{ label: string, value: string, about?: ComponentChildren }} props */
export const Tile = ({ label, value, about }) => html`
  <div class="tile"><span class="dim">${label}</span><strong>${value}</strong><span class="dim">${about}</span></div>`;

/** A status with a label, so that colour is not the only cue. @param {Tone} tone @param {ComponentChildren} label */
export const state = (tone, label) => html`<span class="state ${tone}">${label}</span>`;

/** @param {{ tone: Tone, children: ComponentChildren }} props */
export const Notice = ({ tone, children }) =>
  html`<div class="notice ${tone}" role=${tone === "bad" ? "alert" : "status"}>${children}</div>`;

/** A view's loading state, its error, and the nodes that did not respond. @param {{ of: { data?: object & { gaps?: Gap[] }, error?: string } }} props */
export const LoadStatus = ({ of: { data, error } }) => html`
  ${error && html`<${Notice} tone="bad">${error}${data && " The data shown may be out of date."}<//>`}
  ${!data && !error && html`<p class="empty" role="status">Loading…</p>`}
  ${data?.gaps?.map((gap) => html`<${Notice} tone="warn">Node ${gap.node} is missing from these numbers. ${gap.reason}<//>`)}`;

/** @param {number} used @param {number} limit @param {string} label */
export function gauge(used, limit, label) {
  const share = limit > 0 ? Math.min(1, used / limit) : 0;
  const tone = share >= 0.95 ? "bad" : share >= 0.8 ? "warn" : "";
  return html`<span class="gauge ${tone}"><span class="bar"><i style=${{ width: `${share * 100}%` }}></i></span>${label}</span>`;
}

/** Links to a topic and, unless `isShort`, to its namespace. @param {string} name @param {boolean} [isShort] */
export function topicLink(name, isShort = false) {
  const { domain, tenant, namespace, local } = splitTopic(name) ?? { local: name };
  const parent = `${tenant}/${namespace}`;
  return html`
    ${domain === "non-persistent" && html`<span class="dim">non-persistent://</span>`}
    ${!isShort && html`<a class="dim" href=${link("namespace", { name: parent })}>${parent}/</a>`}
    <a class="name" href=${link("topic", { name })}><bdi>${local}</bdi></a>`;
}

/** @param {string} name */
export const namespaceLink = (name) => html`<a class="name" href=${link("namespace", { name })}>${name}</a>`;

/** @param {number} consumers @param {number} backlog @param {boolean} isBlocked */
export function subscriptionState(consumers, backlog, isBlocked) {
  if (isBlocked) return state("warn", "Blocked: too many unacked");
  return consumers ? state("good", counted(consumers, "consumer")) : state(backlog ? "warn" : "idle", "No consumers");
}

/** @param {Primary | null} primary */
export function primaryRegion(primary) {
  if (primary?.phase === "leaving") return state("warn", `Switching from ${primary.home} to ${primary.to}`);
  return primary?.home ?? html`<span class="dim">None (active-active)</span>`;
}

/** The totals of a tenant or namespace. @param {{ total: Sum, topicCount: number }} props */
export const Totals = ({ total, topicCount }) => html`
  <div class="tiles">
    <${Tile} label="Rate in" value="${rate(total.rateIn)}/s" about="${size(total.throughputIn)}/s" />
    <${Tile} label="Rate out" value="${rate(total.rateOut)}/s" about="${size(total.throughputOut)}/s" />
    <${Tile} label="Backlog" value=${count(total.backlog)} about=${counted(total.subscriptions, "group")} />
    <${Tile} label="Topics" value=${count(topicCount)} about="${count(total.loaded)} loaded" />
    <${Tile} label="Producers" value=${count(total.producers)} />
    <${Tile} label="Consumers" value=${count(total.consumers)} />
    <${Tile} label="Storage" value=${size(total.stored)} about="in loaded topics" />
  </div>`;

/** Stores its text in the URL parameter `search`. @param {{ label: string, value: string }} props */
export function Search({ label, value }) {
  const [text, setText] = useState(value);
  const [timer, sent] = [useRef(0), useRef(value)];
  useEffect(() => {
    if (value !== sent.current) setText((sent.current = value));
  }, [value]);
  useEffect(() => () => clearTimeout(timer.current), []);
  const type = withValue((typed) => {
    setText(typed);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => amend({ search: (sent.current = typed), after: "", page: "" }), TYPING_MS);
  });
  return html`<input type="search" aria-label=${label} aria-keyshortcuts="/" placeholder="${label}  ( / )"
    spellcheck=${false} maxlength="1000" value=${text} onInput=${type} />`;
}

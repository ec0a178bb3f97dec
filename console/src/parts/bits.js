// Small parts that many views have.
/** @import { ComponentChildren } from "preact" */
/** @import { Gap } from "../lib/types.js" */
import { useEffect, useRef, useState } from "preact/hooks";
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

/** Colour is never the only sign. @param {Tone} tone @param {ComponentChildren} words */
export const state = (tone, words) => html`<span class="state ${tone}">${words}</span>`;

/** @param {{ tone: Tone, children: ComponentChildren }} props */
export const Notice = ({ tone, children }) =>
  html`<div class="notice ${tone}" role=${tone === "bad" ? "alert" : "status"}>${children}</div>`;

/** Why a view is empty, old or incomplete. @param {{ of: { data?: object & { gaps?: Gap[] }, error?: string } }} props */
export const Trouble = ({ of: { data, error } }) => html`
  ${error && html`<${Notice} tone="bad">${error}${data && " What you see is from before."}<//>`}
  ${!data && !error && html`<p class="empty" role="status">Loading…</p>`}
  ${data?.gaps?.map((gap) => html`<${Notice} tone="warn">Node ${gap.node} is not counted. ${gap.reason}<//>`)}`;

/** @param {number} used @param {number} limit @param {string} words */
export function gauge(used, limit, words) {
  const share = limit > 0 ? Math.min(1, used / limit) : 0;
  const tone = share >= 0.95 ? "bad" : share >= 0.8 ? "warn" : "";
  return html`<span class="gauge ${tone}"><span class="bar"><i style=${{ width: `${share * 100}%` }}></i></span>${words}</span>`;
}

/** @param {string} name */
export function topicLink(name) {
  const { domain, tenant, namespace, local } = splitTopic(name) ?? { local: name };
  const prefix = `${domain === "non-persistent" ? "non-persistent://" : ""}${tenant}/${namespace}/`;
  return html`<a class="name" href=${link("topic", { name })}><span class="dim">${prefix}</span><bdi>${local}</bdi></a>`;
}

/** What is typed goes into the address, as `search`. @param {{ label: string, value: string }} props */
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
    timer.current = setTimeout(() => amend({ search: (sent.current = typed), after: "" }), TYPING_MS);
  });
  return html`<input type="search" aria-label=${label} aria-keyshortcuts="/" placeholder="${label}  ( / )"
    spellcheck=${false} maxlength="1000" value=${text} onInput=${type} />`;
}

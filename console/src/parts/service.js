// What the MQTT and AMQP views share: their sections, paged lists, and the frame of one object.
/** @import { ComponentChildren } from "preact" */
/** @import { Service } from "../lib/services.js" */
/** @import { Column } from "./table.js" */
import { count } from "../lib/format.js";
import { html, withFields } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { amend, within } from "../lib/route.js";
import { callService } from "../lib/services.js";
import { LoadStatus, Notice } from "./bits.js";
import { VERBATIM } from "./dialog.js";
import { Table } from "./table.js";

const PAGE = "50";

/** @typedef {{ service: Service, query: URLSearchParams }} SectionProps */
/** `total` names a count in the service's summary. @typedef {{ section: string, title: string, total?: string, View: Function }} Section */

/** Links to a session or a queue. @param {string} item */
export const itemLink = (item) => html`<a class="name" href=${within({ item })}><bdi>${item}</bdi></a>`;

/** @param {string} title @param {string} key @returns {Column<any>} */
export const textColumn = (title, key, kind = "third name") => ({
  title,
  kind,
  cell: (row) => html`<bdi>${row[key]}</bdi>`,
});

/** @param {string} title @param {string} key @returns {Column<any>} */
export const countColumn = (title, key, kind = "") => ({
  title,
  kind: `number ${kind}`,
  cell: (row) => (row[key] === null ? "–" : count(row[key])),
});

/** The labels of the keys that are true. @param {Record<string, unknown>} row @param {Record<string, string>} labels */
export const flags = (row, labels) =>
  Object.keys(labels)
    .filter((key) => row[key])
    .map((key) => labels[key])
    .join(", ");

/** `Item` shows the object that the URL names. @param {SectionProps & { sections: Section[], Item: Function }} props */
export function Sections({ service, query, sections, Item }) {
  const summary = useLoad(() => callService(service, []), [service], SLOW_POLL_MS).data;
  const shown = sections.find((one) => one.section === query.get("section")) ?? sections[0];
  const item = query.get("item");
  return html`
    <nav class="tabs" aria-label="${service.protocol.toUpperCase()} sections">
      ${sections.map(
        ({ section, title, total }) => html`
        <a href=${within({ section })} aria-current=${section === shown.section ? "page" : undefined}>
          ${title} ${total && summary && html`<span class="tag">${count(summary[total] ?? 0)}</span>`}</a>`,
      )}
    </nav>
    ${item ? html`<${Item} service=${service} name=${item} />` : html`<${shown.View} service=${service} query=${query} />`}`;
}

/** A form that sets one parameter of the URL. @param {{ label: string, name: string, value?: string, children?: ComponentChildren }} props */
export const Lookup = ({ label, name, value = "", children }) => html`
  <header>
    <form key=${value} class="tools" onSubmit=${withFields((fields) => amend({ [name]: String(fields.get("text")), after: "" }))}>
      <input name="text" aria-label=${label} placeholder=${label} ...${VERBATIM} defaultValue=${value} />
      <button>Show</button>
    </form>
    <div class="tools">${children}</div>
  </header>`;

/** Loads the page that the URL names. @param {SectionProps} props @param {string} list @param {Record<string, string>} [filter] */
export function usePage({ service, query }, list, filter = {}) {
  const after = query.get("after") ?? "";
  const load = async () => {
    let page = { items: /** @type {unknown[]} */ ([]), next: after, truncated: false };
    // A search of retained messages can return empty pages.
    while (!page.items.length && page.next !== null) {
      page = await callService(service, [list], { ...filter, after: page.next, limit: PAGE });
    }
    return page;
  };
  return { ...useLoad(load, [service, list, filter, after], SLOW_POLL_MS), after };
}

/** @param {{ page: ReturnType<typeof usePage>, columns: Column<any>[], empty: string }} props */
export function PagedTable({ page, columns, empty }) {
  const next = page.data?.next ?? "";
  const footer = html`
    <footer>
      <button disabled=${!page.after} onClick=${() => amend({ after: "" })}>First</button>
      <button disabled=${!next} onClick=${() => amend({ after: next })}>Next</button>
    </footer>`;
  return html`
    <${LoadStatus} of=${page} />
    ${page.data?.truncated && html`<${Notice} tone="warn">There are more than these.<//>`}
    ${page.data && html`<${Table} columns=${columns} rows=${page.data.items} empty=${empty} />`}
    ${(page.after || next) && footer}`;
}

/** The children are its buttons. @param {{ name: string, facts: Record<string, ComponentChildren>, explanation: string[], children: ComponentChildren }} props */
export const ItemHead = ({ name, facts, explanation, children }) => html`
  <header><h2><bdi>${name}</bdi></h2><div class="tools">${children}</div></header>
  <div class="facts">
    ${Object.entries(facts).map(([label, value]) => value && html`<p><span class="dim">${label}</span> <bdi>${value}</bdi></p>`)}
  </div>
  ${explanation.length > 0 && html`<${Notice} tone="idle">${explanation.map((text) => html`<p>${text}</p>`)}<//>`}`;

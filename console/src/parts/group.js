// The columns that every list of groups has.
/** @import { Caller, GroupRow } from "../lib/types.js" */
/** @import { Column } from "./table.js" */
import { count, rate, span } from "../lib/format.js";
import { KINDS, groupLink, isBehind } from "../lib/groups.js";
import { html } from "../lib/html.js";
import { subscriptionState, topicLink } from "./bits.js";

const unknown = () => html`<span class="dim" title="Not measured">–</span>`;

/** @param {GroupRow} row */
export const stateOf = (row) => subscriptionState(row.consumers, row.backlog ?? 0, row.isBlocked);

/** @param {GroupRow} row */
function lagTime({ backlog, lagSeconds }) {
  if (backlog === 0) return html`<span class="dim">0 s</span>`;
  if (lagSeconds === null) return unknown();
  return lagSeconds < 1 ? "< 1 s" : span(lagSeconds * 1_000);
}

/** @type {Column<GroupRow>[]} */
export const FIGURES = [
  { title: "Consumers", kind: "extra", cell: stateOf },
  {
    title: "Lag",
    kind: "number",
    cell: (row) =>
      row.backlog === null
        ? unknown()
        : html`<span class=${isBehind(row) ? "strong behind" : row.backlog ? "strong" : "dim"}>${count(row.backlog)}</span>`,
  },
  { title: "Lag time", kind: "number", cell: lagTime },
  { title: "Unacked", kind: "number extra", cell: (row) => (row.kind === "kafka" ? unknown() : count(row.unacked)) },
  {
    title: "Out/s",
    kind: "number extra",
    cell: (row) => (row.kind === "kafka" || row.kind === "mqtt" ? unknown() : rate(row.rateOut)),
  },
];

/** For groups of several topics. `isShort` leaves out their namespace. @param {Caller} caller @returns {Column<GroupRow>[]} */
export const groupColumns = (caller, isShort = false) => [
  {
    title: "Group",
    kind: "half",
    cell: (row) => html`<a class="name" href=${groupLink(row, caller)}><bdi>${row.name}</bdi></a>
      <div class="phone"><p><span class="dim">${KINDS[row.kind]} on</span> ${topicLink(row.topic, isShort)}</p>${stateOf(row)}</div>`,
  },
  { title: "Kind", kind: "extra", cell: (row) => KINDS[row.kind] },
  { title: "Topic", kind: "half extra", cell: (row) => topicLink(row.topic, isShort) },
  ...FIGURES,
];

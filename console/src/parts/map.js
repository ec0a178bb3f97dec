// Map of this region's replication links and their backlogs.
/** @import { Link } from "../lib/sums.js" */
import { counted, rate, span } from "../lib/format.js";
import { html } from "../lib/html.js";

const ROW = 92;

/** @param {Link} link */
export const toneOf = (link) => (!link.isWell ? "bad" : link.connection.isUp ? "good" : "idle");

/** @param {Link} link */
export const lagLabel = ({ lag }) =>
  lag.messages ? `${counted(lag.messages, "message")}, ${span(lag.ageMs)}` : "None";

/** @param {Link} link */
function statusOf({ connection, isWell }) {
  if (connection.isUp) return isWell ? "Connected" : "Stalled";
  return isWell ? "Idle" : "Disconnected";
}

/** Rates are one-minute averages, which would outlast the connection. @param {Link} link */
const trafficOf = ({ connection, rateTo, rateFrom }) =>
  connection.isUp ? `→ ${rate(rateTo)}/s  ← ${rate(rateFrom)}/s` : "No connection";

/** Positions are percentages, so that text keeps its size on a phone. @param {{ own: string, links: Link[] }} props */
export function RegionMap({ own, links }) {
  const y = (/** @type {number} */ at) => (100 * (at + 0.5)) / links.length;
  /** @param {number} left @param {number} top */
  const place = (left, top) => ({ left: `${left}%`, top: `${top}%` });
  const others = links.map((link, at) => {
    return html`
      <div class="label" style=${place(links.length > 1 ? 56 : 50, y(at))}>
        <strong>${link.lag.messages ? lagLabel(link) : "No backlog"}</strong>
        <span class="dim">${trafficOf(link)}</span>
      </div>
      <div class="place ${toneOf(link)}" style=${place(86, y(at))}>
        <strong>${link.name}</strong><span class="state ${toneOf(link)}">${statusOf(link)}</span>
      </div>`;
  });
  return html`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{ height: `${Math.max(1, links.length) * ROW}px` }}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${links.map((link, at) => html`<path class=${toneOf(link)} d="M14,50 H20 C32,50 28,${y(at)} 42,${y(at)} H86" />`)}
        </svg>
        <div class="place own" style=${place(links.length ? 14 : 50, 50)}><strong>${own}</strong><span class="dim">This region</span></div>
        ${others}
      </div>
    </div>`;
}

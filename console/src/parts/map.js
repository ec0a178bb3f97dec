// This region, the others, and how far each is behind.
/** @import { Link } from "../lib/sums.js" */
import { counted, rate, span } from "../lib/format.js";
import { html } from "../lib/html.js";

const ROW = 92;

/** @param {Link} link */
export const toneOf = (link) => (!link.isWell ? "bad" : link.connection.isUp ? "good" : "idle");

/** @param {Link} link */
export const lagWords = ({ lag }) =>
  lag.messages ? `${counted(lag.messages, "message")}, ${span(lag.ageMs)}` : "nothing";

/** Places are shares of the width, so that the words keep their size on a phone. @param {{ own: string, links: Link[] }} props */
export function RegionMap({ own, links }) {
  const y = (/** @type {number} */ at) => (100 * (at + 0.5)) / links.length;
  /** @param {number} left @param {number} top */
  const place = (left, top) => ({ left: `${left}%`, top: `${top}%` });
  const others = links.map((link, at) => {
    const words = link.connection.isUp
      ? link.isWell
        ? "connected"
        : "not moving"
      : link.isWell
        ? "not used"
        : "cut off";
    return html`
      <div class="label" style=${place(links.length > 1 ? 56 : 50, y(at))}>
        <strong>${link.lag.messages ? lagWords(link) : "no lag"}</strong>
        <span class="dim">→ ${rate(link.rateTo)}/s  ← ${rate(link.rateFrom)}/s</span>
      </div>
      <div class="place ${toneOf(link)}" style=${place(86, y(at))}>
        <strong>${link.name}</strong><span class="state ${toneOf(link)}">${words}</span>
      </div>`;
  });
  return html`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{ height: `${Math.max(1, links.length) * ROW}px` }}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${links.map((link, at) => html`<path class=${toneOf(link)} d="M14,50 H20 C32,50 28,${y(at)} 42,${y(at)} H86" />`)}
        </svg>
        <div class="place own" style=${place(links.length ? 14 : 50, 50)}><strong>${own}</strong><span class="dim">this region</span></div>
        ${others}
      </div>
    </div>`;
}

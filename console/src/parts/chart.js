// Line charts of the last few minutes.
/** @import { Sample } from "../lib/rates.js" */
import { rate, size, span } from "../lib/format.js";
import { html } from "../lib/html.js";

const SPAN_MS_MIN = 30_000;

/** A sample's field and its label. @typedef {[keyof Sample, string]} Line */

/** @param {keyof Sample} inbound @param {keyof Sample} outbound @returns {Line[]} */
const inAndOut = (inbound, outbound) => [
  [inbound, "in"],
  [outbound, "out"],
];

/** The next of 1, 2, 5, 10, … in the unit in which it is shown. @param {number} value @param {number} kilo */
function ceiling(value, kilo) {
  const unit = kilo ** Math.floor(Math.log(Math.max(1, value)) / Math.log(kilo));
  const power = unit * 10 ** Math.floor(Math.log10(Math.max(1, value / unit)));
  return ([1, 2, 5].find((step) => step * power >= value) ?? 10) * power;
}

/** @param {{ title: string, samples: Sample[], lines: Line[], format: (value: number) => string }} props */
function Chart({ title, samples, lines, format }) {
  const [first, last] = [samples[0], samples[samples.length - 1]];
  const spanMs = Math.max(SPAN_MS_MIN, last.at - first.at);
  const top = ceiling(
    1.05 * Math.max(...samples.flatMap((sample) => lines.map(([key]) => sample[key]))),
    format === size ? 1024 : 1000,
  );
  const x = (/** @type {Sample} */ sample) => 100 - (100 * (last.at - sample.at)) / spanMs;
  const drawn = lines.map(([key], at) => {
    const y = (/** @type {Sample} */ sample) => 100 - (100 * sample[key]) / top;
    const points = samples.map((sample) => `${x(sample)},${y(sample)}`).join(" ");
    // Until the samples fill the axis, a dotted line extends the first one to the left edge.
    return html`<g class="line-${at}">
      <polyline class="before" points="0,${y(first)} ${x(first)},${y(first)}" />
      <polygon points="${x(first)},100 ${points} 100,100" /><polyline points=${points} />
      <polyline class="now" points="100,${y(last)} 100,${y(last)}" />
    </g>`;
  });
  return html`
    <section class="panel chart" aria-label=${title}>
      <h2>${title}</h2>
      <div class="legend">
        ${lines.map(([key, name], at) => html`<span class="line-${at}"><strong>${format(last[key])}</strong> ${name}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${format(top)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${drawn}</svg>
      </div>
      <div class="axis dim"><span>${span(spanMs)} ago</span>${x(first) > 50 && html`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`;
}

/** Needs at least one sample. @param {{ samples: Sample[] }} props */
export const TrafficCharts = ({ samples }) => html`
  <div class="columns three">
    <${Chart} title="Messages per second" samples=${samples} format=${rate} lines=${inAndOut("rateIn", "rateOut")} />
    <${Chart} title="Bytes per second" samples=${samples} format=${size} lines=${inAndOut("throughputIn", "throughputOut")} />
    <${Chart} title="Backlog" samples=${samples} format=${rate} lines=${[["backlog", "entries"]]} />
  </div>`;

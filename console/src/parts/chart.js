// Lines over the last minutes.
/** @import { Sample } from "../lib/rates.js" */
import { size, span } from "../lib/format.js";
import { html } from "../lib/html.js";

const SPAN_MS_MIN = 30_000;

/** The next of 1, 2, 5, 10, … in the unit in which it is shown. @param {number} value @param {number} kilo */
function ceiling(value, kilo) {
  const unit = kilo ** Math.floor(Math.log(Math.max(1, value)) / Math.log(kilo));
  const power = unit * 10 ** Math.floor(Math.log10(Math.max(1, value / unit)));
  return ([1, 2, 5].find((step) => step * power >= value) ?? 10) * power;
}

/** @param {{ title: string, samples: Sample[], lines: [keyof Sample, string][], format: (value: number) => string }} props */
export function Chart({ title, samples, lines, format }) {
  const last = samples[samples.length - 1];
  const spanMs = Math.max(SPAN_MS_MIN, last.at - samples[0].at);
  const top = ceiling(
    1.05 * Math.max(...samples.flatMap((sample) => lines.map(([key]) => sample[key]))),
    format === size ? 1024 : 1000,
  );
  const x = (/** @type {Sample} */ sample) => 100 - (100 * (last.at - sample.at)) / spanMs;
  const drawn = lines.map(([key], at) => {
    const y = (/** @type {Sample} */ sample) => 100 - (100 * sample[key]) / top;
    const points = samples.map((sample) => `${x(sample)},${y(sample)}`).join(" ");
    return html`<g class="line-${at}">
      <polygon points="${x(samples[0])},100 ${points} 100,100" /><polyline points=${points} />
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
      <div class="axis dim"><span>${span(spanMs)} ago</span><span>now</span></div>
    </section>`;
}

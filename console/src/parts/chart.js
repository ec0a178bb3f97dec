// Line charts of the last hour. A period that was not measured is a gap.
/** @import { Step } from "../lib/history.js" */
/** @import { Sample } from "../lib/rates.js" */
import { useState } from "preact/hooks";
import { moment, rate, size, span } from "../lib/format.js";
import { MEASURES, STEP_MS, loadHistory, runsOf } from "../lib/history.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";

/** The axis is the shortest of these that holds all steps. */
const SPANS_MS = [300_000, 900_000, 3_600_000];

/** A measure and its label. @typedef {[(typeof MEASURES)[number], string]} Line */

/** @param {Line[0]} inbound @param {Line[0]} outbound @returns {Line[]} */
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

/** @param {Step} step @param {Line[0]} measure */
const valueOf = (step, measure) => step.values[MEASURES.indexOf(measure)];

/** @param {{ title: string, steps: Step[], live?: Sample, status?: string, lines: Line[], format: (value: number) => string }} props */
function Chart({ title, steps, live, status, lines, format }) {
  /** The age under the pointer. */
  const [pointed, setPointed] = useState(/** @type {number | undefined} */ (undefined));
  const spanMs = SPANS_MS.find((ms) => ms >= (steps[0]?.age ?? 0)) ?? SPANS_MS[0];
  const highest = Math.max(0, ...steps.flatMap((step) => lines.map(([measure]) => valueOf(step, measure))));
  const top = ceiling(1.05 * highest, format === size ? 1024 : 1000);
  const x = (/** @type {number} */ age) => (100 - (100 * age) / spanMs).toFixed(2);
  const drawn = lines.map(([measure], at) => {
    const point = (/** @type {Step} */ step) =>
      `${x(step.age)},${(100 - (100 * valueOf(step, measure)) / top).toFixed(2)}`;
    const runs = runsOf(steps).map((run) => {
      const [first, last] = [run[0], run[run.length - 1]];
      // A single step is drawn as a dot.
      const points = (run.length > 1 ? run : [first, first]).map(point).join(" ");
      if (first.isPartial) return html`<polyline class="partial" points=${points} />`;
      return html`<polygon points="${x(first.age)},100 ${points} ${x(last.age)},100" /><polyline class=${run.length > 1 ? "" : "single"} points=${points} />`;
    });
    return html`<g class="line-${at}">${runs}</g>`;
  });
  const isPointed = pointed !== undefined;
  const step = isPointed ? steps.find(({ age }) => Math.abs(age - pointed) <= STEP_MS / 2) : steps.at(-1);
  /** @param {Line[0]} measure */
  const shown = (measure) => (live && !isPointed ? format(live[measure]) : step ? format(valueOf(step, measure)) : "–");
  /** @param {PointerEvent} event */
  const onPoint = ({ currentTarget, clientX }) => {
    const { right, width } = /** @type {Element} */ (currentTarget).getBoundingClientRect();
    setPointed(((right - clientX) / width) * spanMs);
  };
  const about = isPointed
    ? `${moment(Date.now() - pointed).slice(11, 19)}${!step ? ", not measured" : step.isPartial ? ", some nodes only" : ""}`
    : (status ?? (steps.some((one) => one.isPartial) && "dotted: some nodes only"));
  return html`
    <section class="panel chart" aria-label=${title}>
      <h2>${title}</h2>
      <div class="legend">
        ${lines.map(([measure, name], at) => html`<span class="line-${at}"><strong>${shown(measure)}</strong> ${name}</span>`)}
      </div>
      <div class="plot" onPointerMove=${onPoint} onPointerLeave=${() => setPointed(undefined)}>
        <span class="dim">${format(top)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          <path d="M0,0H100M0,50H100M0,100H100${isPointed ? `M${x(pointed)},0V100` : ""}" />${drawn}
        </svg>
      </div>
      <div class="axis dim"><span>${span(spanMs)} ago</span><span>${about}</span><span>now</span></div>
    </section>`;
}

/**
 * The charts of a scope, or of a topic with its number of partitions. The legends show `live`, or else the last step.
 * @param {{ scope?: string, topic?: string, partitions?: number, live?: Sample }} props
 */
export function TrafficCharts({ live, ...of }) {
  const { data: steps, error } = useLoad(() => loadHistory(of), [of], SLOW_POLL_MS);
  const status = error ? "history unavailable" : steps?.length === 0 ? "no samples yet" : undefined;
  const shared = { steps: error ? [] : (steps ?? []), live, status };
  return html`
    <div class="columns three" title=${error}>
      <${Chart} title="Messages per second" ...${shared} format=${rate} lines=${inAndOut("rateIn", "rateOut")} />
      <${Chart} title="Bytes per second" ...${shared} format=${size} lines=${inAndOut("throughputIn", "throughputOut")} />
      <${Chart} title="Subscription and queue backlog" ...${shared} format=${rate} lines=${[["backlog", "entries"]]} />
    </div>`;
}

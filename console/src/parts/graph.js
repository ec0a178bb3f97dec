// A graph of topics and functions, with rates, lag and errors.
/** @import { Traffic } from "../lib/functions.js" */
/** @import { Box } from "../lib/pipeline.js" */
/** @import { FunctionRow } from "../lib/types.js" */
/** @import { Tone } from "./bits.js" */
import { count, counted, rate } from "../lib/format.js";
import { lagOf, namespaceOf } from "../lib/functions.js";
import { html } from "../lib/html.js";
import { splitTopic } from "../lib/names.js";
import { layOut } from "../lib/pipeline.js";
import { link } from "../lib/route.js";
import { state } from "./bits.js";

/** @param {string} namespace @param {string} name */
export const functionLink = (namespace, name) =>
  html`<a class="name" href=${link("function", { name: `${namespace}/${name}` })}><bdi>${name}</bdi></a>`;

/** @param {FunctionRow} row @returns {[Tone, string]} */
function statusOf({ running, stopped, parallelism, error }) {
  if (stopped >= parallelism) return ["idle", "Stopped"];
  return [running + stopped >= parallelism ? "good" : error ? "bad" : "warn", `${running}/${parallelism} running`];
}

/** @param {Box} box */
const styleOf = ({ x, y, width }) => ({ left: `${x}px`, top: `${y}px`, width: `${width}px` });

/** @typedef {{ box: Box, namespace: string, traffic?: Traffic }} BoxProps */

/** @param {BoxProps & { row: FunctionRow }} props */
function FunctionBox({ box, namespace, traffic, row }) {
  const [tone, label] = statusOf(row);
  const lag = lagOf(row, traffic?.subscriptions ?? []);
  return html`
    <div class="box function ${tone}" style=${styleOf(box)} role="group" aria-label="Function ${row.name}" title="${row.name} (${row.runtime})">
      ${functionLink(namespace, row.name)}
      ${state(tone, label)}
      <span class="dim">${rate(row.rate)}/s · lag ${lag === null ? "–" : count(lag)}</span>
      ${row.failed > 0 && state("warn", counted(row.failed, "error"))}
    </div>`;
}

/** @param {BoxProps} props */
function TopicBox({ box, namespace, traffic }) {
  const { kind, name } = box;
  const label = html`<bdi>${splitTopic(name)?.local ?? name}</bdi>`;
  const sum = traffic?.topics.get(name);
  return html`
    <div class="box" style=${styleOf(box)} title=${name}>
      ${namespaceOf(name) !== namespace && html`<span class="dim">${namespaceOf(name)}</span>`}
      ${kind === "topic" ? html`<a href=${link("topic", { name })}>${label}</a>` : label}
      <span class="dim">${kind === "pattern" ? "pattern" : sum && `${rate(sum.rateIn)}/s`}</span>
    </div>`;
}

/** @param {ReturnType<typeof layOut>["routes"][number]} route */
function arrow({ points: centres, isBackward, isDeadLetter }) {
  // Keeps a backward arrow apart from the forward arrows of the same boxes.
  const points = centres.map((box) => ({ ...box, y: box.y + (isBackward ? 10 : 0) }));
  const curves = points.slice(1).map((to, at) => {
    const from = points[at];
    const start = from.x + from.width;
    return `H${start} C${to.x - 8},${from.y} ${start},${to.y} ${to.x - 6},${to.y} H${to.x}`;
  });
  const [first, last] = [points[0], points[points.length - 1]];
  const start = `M${first.x + first.width},${first.y}`;
  return html`
    <path class=${isDeadLetter ? "dashed" : undefined} d="${start} ${curves.join(" ")}" />
    <path class="head" d=${isBackward ? `${start} l6,-3 v6 z` : `M${last.x},${last.y} l-6,-3 v6 z`} />`;
}

/** @param {{ functions: FunctionRow[], namespace: string, traffic?: Traffic }} props */
export function FunctionGraph({ functions, ...shared }) {
  const { boxes, routes, width, height } = layOut(functions);
  const draw = (/** @type {Box} */ box) =>
    box.kind === "function"
      ? html`<${FunctionBox} ...${shared} box=${box} row=${functions.find((one) => one.name === box.name)} />`
      : html`<${TopicBox} ...${shared} box=${box} />`;
  return html`
    <div class="graph">
      <div style=${{ width: `${width}px`, height: `${height}px` }}>
        <svg width=${width} height=${height} aria-hidden="true">${routes.map(arrow)}</svg>
        ${boxes.sort((a, b) => a.x - b.x || a.y - b.y).map(draw)}
      </div>
    </div>`;
}

// A graph of topics and functions, with rates, lag and errors.
/** @import { Traffic } from "../lib/functions.js" */
/** @import { Box } from "../lib/pipeline.js" */
/** @import { ConnectorLag, FunctionRow } from "../lib/types.js" */
/** @import { Tone } from "./bits.js" */
import { count, counted, rate, size } from "../lib/format.js";
import { componentOf, lagOf, namespaceOf } from "../lib/functions.js";
import { html } from "../lib/html.js";
import { splitTopic } from "../lib/names.js";
import { layOut } from "../lib/pipeline.js";
import { link } from "../lib/route.js";
import { state } from "./bits.js";

/** @param {string} namespace @param {FunctionRow} row */
export const functionLink = (namespace, row) =>
  html`<a class="name" href=${link(componentOf(row), { name: `${namespace}/${row.name}` })}><bdi>${row.name}</bdi></a>`;

export const TITLES = { function: "Function", source: "Source", sink: "Sink" };

/** @param {ConnectorLag} lag */
export const lagText = ({ lagMessages = null, lagBytes = null }) =>
  lagMessages !== null ? count(lagMessages) : lagBytes !== null ? size(lagBytes) : "–";

/** @param {FunctionRow} row @returns {[Tone, string]} */
export function statusOf({ running, stopped, parallelism, error }) {
  if (stopped >= parallelism) return ["idle", "Stopped"];
  return [running + stopped >= parallelism ? "good" : error ? "bad" : "warn", `${running}/${parallelism} running`];
}

/** @param {Box} box */
const styleOf = ({ x, y, width }) => ({ left: `${x}px`, top: `${y}px`, width: `${width}px` });

/** @typedef {{ box: Box, namespace: string, traffic?: Traffic }} BoxProps */

/** @param {BoxProps & { row: FunctionRow }} props */
function FunctionBox({ box, namespace, traffic, row }) {
  const [tone, label] = statusOf(row);
  const lag = lagText(row.type ? row : { lagMessages: lagOf(row, traffic?.subscriptions ?? []) });
  return html`
    <div class="box function ${tone}" style=${styleOf(box)} role="group" aria-label="${TITLES[componentOf(row)]} ${row.name}" title="${row.name} (${row.type ?? row.runtime})">
      ${functionLink(namespace, row)}
      ${state(tone, label)}
      <span class="dim">${rate(row.rate)}/s · lag ${lag}</span>
      ${row.failed > 0 && state("warn", counted(row.failed, "error"))}
      ${row.type && !row.failed && html`<span class="dim">${row.type} ${componentOf(row)}</span>`}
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

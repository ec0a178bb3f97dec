// Groups functions into graphs, and lays out a graph in columns from left to right.
/** @import { FunctionRow } from "./types.js" */
import { nameOrder } from "./names.js";

export const FUNCTIONS_PER_PAGE = 50;
const INPUTS_DRAWN_MAX = 8;
const [TOPIC_WIDTH, FUNCTION_WIDTH, GAP, ROW] = [124, 176, 28, 96];

/** `pipeline` is empty for functions without one. @typedef {{ pipeline: string, functions: FunctionRow[], total: number }} Graph */
/** @typedef {"function" | "topic" | "pattern" | "more" | "bend"} Kind */
/** `x` is the left edge and `y` the centre. @typedef {{ kind: Kind, name: string, column: number, x: number, y: number, width: number }} Box */
/** @typedef {{ from: Box, to: Box, isDeadLetter?: boolean }} Edge */

/** Splits functions into sets that are connected by topics. @param {FunctionRow[]} functions */
function components(functions) {
  const topicsOf = (/** @type {FunctionRow} */ one) => [...one.inputs, one.output, one.deadLetterTopic].filter(Boolean);
  const uses = functions.flatMap((one) => topicsOf(one).map((topic) => ({ topic, one })));
  const byTopic = Map.groupBy(uses, (use) => use.topic);
  const remaining = new Set(functions);
  const found = [];
  for (const first of remaining) {
    const members = new Set([first]);
    for (const member of members) {
      remaining.delete(member);
      for (const topic of topicsOf(member)) {
        byTopic.get(topic)?.forEach((use) => members.add(use.one));
        byTopic.delete(topic);
      }
    }
    found.push([...members]);
  }
  return found;
}

/**
 * The pipelines by name, then the other functions. A graph is split only if it is larger than a page.
 * @param {FunctionRow[]} functions @returns {Graph[][]}
 */
export function pagesOf(functions) {
  const groups = Map.groupBy(functions.toSorted(nameOrder), (one) => one.pipeline ?? "");
  const pipelines = [...groups.keys()].filter(Boolean).sort();
  const sets = [
    ...pipelines.map((name) => components(groups.get(name) ?? []).flat()),
    ...components(groups.get("") ?? []),
  ];
  /** @type {Graph[][]} */
  const pages = [];
  let free = 0;
  for (const set of sets) {
    for (let start = 0; start < set.length; start += FUNCTIONS_PER_PAGE) {
      const part = set.slice(start, start + FUNCTIONS_PER_PAGE);
      if (part.length > free) {
        pages.push([]);
        free = FUNCTIONS_PER_PAGE;
      }
      pages.at(-1)?.push({ pipeline: set[0].pipeline ?? "", functions: part, total: set.length });
      free -= part.length;
    }
  }
  return pages;
}

/** Topics take the even columns and functions the odd ones. @param {Kind} kind @param {string} name @returns {Box} */
const newBox = (kind, name, column = Number(kind === "function")) => ({ kind, name, column, x: 0, y: 0, width: 0 });

/** @param {FunctionRow[]} functions @returns {Edge[]} */
function edgesOf(functions) {
  const known = new Map();
  /** @param {Kind} kind @param {string} name @returns {Box} */
  const shared = (kind, name) => known.get(kind + name) ?? known.set(kind + name, newBox(kind, name)).get(kind + name);
  return functions.flatMap(({ name, inputs, patterns, output, deadLetterTopic }) => {
    const box = newBox("function", name);
    const sources = [...inputs.map((one) => shared("topic", one)), ...patterns.map((one) => shared("pattern", one))];
    if (sources.length > INPUTS_DRAWN_MAX) {
      const hidden = sources.splice(INPUTS_DRAWN_MAX - 1);
      sources.push(newBox("more", `${hidden.length} more inputs`));
    }
    return [
      ...sources.map((from) => ({ from, to: box })),
      ...(output ? [{ from: box, to: shared("topic", output) }] : []),
      ...(deadLetterTopic ? [{ from: box, to: shared("topic", deadLetterTopic), isDeadLetter: true }] : []),
    ];
  });
}

/** Longest-path layering that ignores the edges that close a cycle. @param {Box[]} boxes @param {Edge[]} edges */
function assignColumns(boxes, edges) {
  const outgoing = Map.groupBy(edges, (edge) => edge.from);
  const targets = (/** @type {Box} */ box) => (outgoing.get(box) ?? []).map((edge) => edge.to);
  const sources = boxes.filter((box) => !edges.some((edge) => edge.to === box));
  const [seen, order] = [new Set(), /** @type {Box[]} */ ([])];
  const visit = (/** @type {Box} */ box) => {
    if (seen.has(box)) return;
    seen.add(box);
    targets(box).forEach(visit);
    order.unshift(box);
  };
  [...sources, ...boxes].forEach(visit);
  order.forEach((box, at) => {
    for (const next of targets(box)) if (order.includes(next, at)) next.column = Math.max(next.column, box.column + 1);
  });
  for (const box of sources) box.column = Math.min(...targets(box).map((next) => next.column)) - 1;
}

/** An edge from left to right. A bend keeps a row free in each column that it passes. @param {Edge} edge */
function routeOf({ from, to, isDeadLetter }) {
  const isBackward = to.column < from.column;
  const [left, right] = isBackward ? [to, from] : [from, to];
  const bends = Array.from({ length: right.column - left.column - 1 }, (_, at) =>
    newBox("bend", "", left.column + 1 + at),
  );
  return { points: [left, ...bends, right], isBackward, isDeadLetter };
}

/** Positions in pixels. @param {FunctionRow[]} functions */
export function layOut(functions) {
  const edges = edgesOf(functions);
  const boxes = [...new Set(edges.flatMap((edge) => [edge.from, edge.to]))];
  assignColumns(boxes, edges);
  const routes = edges.map(routeOf);
  const steps = routes.flatMap(({ points }) => points.slice(1).map((to, at) => ({ from: points[at], to })));
  const incoming = Map.groupBy(steps, (step) => step.to);
  /** The row of the box's topmost neighbour on the left, if it has one. @param {Box} box */
  const wantedY = (box) => incoming.get(box)?.reduce((y, step) => Math.min(y, step.from.y), Infinity);
  const columns = Map.groupBy(new Set([...boxes, ...steps.map((step) => step.to)]), (box) => box.column);
  let [x, height] = [0, 0];
  for (const [column, members] of [...columns].sort(([a], [b]) => a - b)) {
    const width = column % 2 ? FUNCTION_WIDTH : TOPIC_WIDTH;
    let y = -ROW / 2;
    for (const box of members.sort((a, b) => (wantedY(a) ?? height) - (wantedY(b) ?? height))) {
      y = Math.max(y + ROW, wantedY(box) ?? 0);
      Object.assign(box, { x, y, width });
    }
    height = Math.max(height, y + ROW / 2);
    x += width + GAP;
  }
  return { boxes, routes, width: x - GAP, height };
}

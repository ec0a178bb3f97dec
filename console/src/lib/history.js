// The last hour of a scope or topic, summed from the samples that each node keeps.
import { CONSOLE, listNodes, requestAll } from "./api.js";
import { scopePath, topicPath } from "./names.js";

export const STEP_MS = 10_000;
const HOUR_MS = 3_600_000;
/** In the order of a point's values. */
export const MEASURES = /** @type {const} */ (["rateIn", "rateOut", "throughputIn", "throughputOut", "backlog"]);

/** A period, in milliseconds before now. `loaded` counts a topic's partitions on the node. @typedef {{ from: number, until: number, values: number[], loaded: number | null }} Point */
/** @typedef {{ intervalMs: number, points: Point[] }} NodeHistory */
/** `isPartial`: the values of some nodes are missing. @typedef {{ age: number, values: number[], isPartial: boolean }} Step */

/**
 * One step for each ten seconds that some node has measured, oldest first. Nothing is interpolated.
 * @param {NodeHistory[]} histories @param {number} nodes including those that did not respond @param {number} [partitions] of a topic
 */
export function merge(histories, nodes, partitions) {
  // Nodes sample at different moments, so the steps end where all that are still sampling have a point.
  const ends = histories.map(({ intervalMs, points }) => ({ intervalMs, age: points.at(-1)?.until ?? Infinity }));
  const end = Math.max(0, ...ends.filter(({ intervalMs, age }) => age < 2 * intervalMs).map(({ age }) => age));
  /** @type {Step[]} */
  const steps = [];
  for (let age = end + STEP_MS / 2; age < HOUR_MS; age += STEP_MS) {
    const found = histories.flatMap(({ points }) => points.find(({ from, until }) => until <= age && age < from) ?? []);
    const loaded = found.reduce((sum, point) => sum + (point.loaded ?? 1), 0);
    if (!loaded) continue;
    const values = MEASURES.map((_, at) => found.reduce((sum, point) => sum + point.values[at], 0));
    steps.unshift({ age, values, isPartial: found.length < nodes && loaded < (partitions ?? Infinity) });
  }
  return steps;
}

/** Splits steps into the runs that a line connects. @param {Step[]} steps */
export function runsOf(steps) {
  /** @type {Step[][]} */
  const runs = [];
  steps.forEach((step, at) => {
    const before = steps[at - 1];
    if (before?.isPartial !== step.isPartial || before.age - step.age > STEP_MS) runs.push([]);
    runs[runs.length - 1].push(step);
  });
  return runs;
}

/** @param {{ scope?: string, topic?: string, partitions?: number }} of */
export async function loadHistory({ scope = "", topic, partitions }) {
  const path = `${CONSOLE}/history${topic ? `/${topicPath(topic)}` : scopePath(scope)}`;
  const [{ nodes }, { byNode }] = await Promise.all([listNodes(), requestAll(path)]);
  return merge([...byNode.values()], nodes.length, partitions);
}

import assert from "node:assert/strict";
import test from "node:test";
import { functionsPath, lagOf } from "../src/lib/functions.js";
import { FUNCTIONS_PER_PAGE, layOut, pagesOf } from "../src/lib/pipeline.js";

const fn = (name, inputs, output, more) => ({ name, inputs, output, patterns: [], pipeline: null, ...more });
const many = (length, make) => Array.from({ length }, (_, at) => make(at));
const columnsOf = ({ boxes }) => Object.fromEntries(boxes.map((box) => [box.name, box.column]));

test("messages flow from left to right, and a side input stands next to its function", () => {
  const graph = layOut([fn("G", ["b", "side"], "c"), fn("F", ["a"], "b", { deadLetterTopic: "dead" })]);
  assert.deepEqual(columnsOf(graph), { a: 0, F: 1, b: 2, dead: 2, side: 2, G: 3, c: 4 });
});

test("a cycle has one backward arrow", () => {
  const graph = layOut([fn("F", ["a"], "b"), fn("G", ["b"], "a")]);
  assert.deepEqual(columnsOf(graph), { a: 0, F: 1, b: 2, G: 3 });
  assert.equal(graph.routes.filter((route) => route.isBackward).length, 1);
});

test("in random graphs, no box or passing arrow overlaps another or leaves the drawing", () => {
  let seed = 1;
  const topic = () => `t${(seed = (seed * 48271) % 2147483647) % 15}`;
  for (let round = 0; round < 200; round++) {
    const { routes, width, height } = layOut(many(1 + (round % 12), (at) => fn(`f${at}`, [topic(), topic()], topic())));
    const all = [...new Set(routes.flatMap((route) => route.points))];
    assert.equal(new Set(all.map(({ x, y }) => `${x} ${y}`)).size, all.length);
    assert.ok(all.every((box) => box.x >= 0 && box.x + box.width <= width && box.y > 0 && box.y < height));
    assert.ok(routes.every(({ points }) => points.every((box, at) => box.column === points[0].column + at)));
  }
});

test("many inputs are summarized", () => {
  const { boxes } = layOut([fn("F", many(100, String))]);
  assert.deepEqual([boxes.length, boxes.at(-1).name], [9, "93 more inputs"]);
});

test("pipelines come first, and other functions share a graph if topics connect them", () => {
  const [page] = pagesOf([
    fn("A", ["a"], "b"),
    fn("B", ["x"]),
    fn("C", ["b"]),
    fn("D", ["b"], null, { pipeline: "p" }),
  ]);
  assert.deepEqual(
    page.map((graph) => graph.functions.map((one) => one.name).join("")),
    ["D", "AC", "B"],
  );
});

test("each of 1,000 functions is on one page of limited size", () => {
  for (const input of [(at) => `t${at}`, (at) => `own${at}`, (at) => `shared${at % 33}`]) {
    const functions = many(1_000, (at) => fn(`f${at}`, [input(at)], `t${at + 1}`));
    const pages = pagesOf(functions).map((page) => page.flatMap((graph) => graph.functions));
    assert.ok(pages.every((page) => page.length <= FUNCTIONS_PER_PAGE));
    assert.deepEqual([pages.flat().length, new Set(pages.flat()).size], [1_000, 1_000]);
  }
});

test("lag counts only the function's subscription on its inputs", () => {
  const row = (topic, name, backlog) => ({ topic: `persistent://t/${topic}`, name, backlog });
  const rows = [row("n/a", "s", 1), row("n/a", "other", 2), row("n/b", "s", 4), row("m/c1", "s", 8)];
  const reader = fn("F", ["persistent://t/n/a"], null, { subscription: "s", patterns: ["persistent://t/m/c.*"] });
  assert.deepEqual([lagOf(reader, rows), lagOf(reader, [])], [9, null]);
});

test("a state key never leads to another path", () => {
  assert.equal(functionsPath("t/n", "f", "state", "../a?"), "admin/v3/functions/t/n/f/state/..%2Fa%3F");
  assert.throws(() => functionsPath("t/n", "f", "state", ".."));
});

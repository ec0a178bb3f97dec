import assert from "node:assert/strict";
import test from "node:test";
import { Scan } from "../src/lib/scan.js";

/** A scan of a log in ledger 1, whose message at offset N has the value N. */
function scanOf(context, { entries, batch }, filter) {
  const entry = (at) => ({
    id: `1:${at}`,
    offset: at * batch,
    publishTime: at,
    schemaVersion: null,
    messages: Array.from({ length: batch }, (_, index) => {
      const text = String(at * batch + index);
      return { index, key: null, properties: {}, payload: btoa(text), size: text.length };
    }),
  });
  function respond({ pathname, searchParams }) {
    if (pathname.endsWith("/schemas")) return { getSchemaResponses: [] };
    if (pathname.includes("/position/")) return { ledger: 1, entry: Math.floor(searchParams.get("offset") / batch) };
    const first = Number(searchParams.get("after").split(":")[1]) + 1;
    const length = Math.min(searchParams.get("limit"), entries - first);
    return { entries: Array.from({ length }, (_, at) => entry(first + at)), hasMore: first + length < entries };
  }
  context.mock.method(globalThis, "fetch", async (url) => ({
    status: 200,
    text: async () => JSON.stringify(respond(new URL(url, "http://localhost/ui/"))),
  }));
  return new Scan(["a/b/c"], { source: "oldest", key: "", property: "", text: "", ...filter });
}

test("a step starts and ends within a large batch, and the next one continues there", async (context) => {
  const scan = scanOf(context, { entries: 3, batch: 1_000 }, { offset: 1_960 });
  await scan.more();
  assert.deepEqual([scan.rows.length, scan.rows[0].text, scan.rows[0].id], [50, "1960", "1:1:960"]);
  await scan.more();
  assert.deepEqual([scan.scanned, scan.cursors[0].offsets], [100, [1_960, 2_059]]);
});

test("a search without a match ends after its budget of entries, and skips none when it continues", async (context) => {
  const scan = scanOf(context, { entries: 3_000, batch: 1 }, { text: "2999" });
  await scan.more();
  assert.deepEqual([scan.rows.length, scan.scanned, scan.hasMore], [0, 2_050, true]);
  await scan.more();
  assert.deepEqual([scan.rows.map((row) => row.offset), scan.scanned, scan.hasMore], [[2_999], 3_000, false]);
});

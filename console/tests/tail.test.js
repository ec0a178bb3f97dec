import assert from "node:assert/strict";
import test from "node:test";
import { UNKNOWN_VERSION } from "../src/lib/frames.js";
import { BUFFER_MAX, Tail } from "../src/lib/tail.js";

const FRAME = { data: JSON.stringify({ messageId: "CBEQAA==", payload: "aGk=", properties: {}, publishTime: "2026" }) };
/** Entry `entry` of ledger 17. */
const frame = (entry, fields) => ({
  data: JSON.stringify({
    ...JSON.parse(FRAME.data),
    messageId: btoa(String.fromCharCode(8, 17, 16, entry)),
    ...fields,
  }),
});
const settle = () => new Promise(setImmediate);

/** A connected tail on fake sockets, timers and clock. `server` has the responses by the last path segment; others are 404. */
async function connected(context, schemas = []) {
  const server = { schemas: { getSchemaResponses: schemas }, partitions: { partitions: 0 } };
  const requested = [];
  let now = 0;
  const sockets = [];
  globalThis.location = { href: "https://host/prefix/ui/" };
  globalThis.WebSocket = function (url) {
    sockets.push(Object.assign(this, { url: String(url), send() {}, close: () => (this.isClosed = true) }));
  };
  context.mock.timers.enable({ apis: ["setTimeout"] });
  context.mock.method(performance, "now", () => now);
  context.mock.method(globalThis, "fetch", async (url) => {
    requested.push(url);
    const body = server[url.split("?")[0].split("/").at(-1)];
    return { status: body ? 200 : 404, text: async () => JSON.stringify(body ?? {}) };
  });
  const tail = new Tail("a/b/c d");
  await tail.connect();
  sockets[0].onopen();
  const wait = (ms) => ((now += ms), context.mock.timers.tick(ms), settle());
  return { tail, sockets, wait, server, requested };
}

test("a tail that cannot keep up skips ahead and says so", async (context) => {
  const { tail, sockets, wait } = await connected(context);
  assert.match(sockets[0].url, /^wss:\/\/host\/prefix\/ws\/v2\/reader\/persistent\/a\/b\/c%20d\?messageId=latest/);
  for (let sent = 0; sent < 3_000; sent++) sockets[0].onmessage?.(FRAME);
  assert.deepEqual([tail.received, tail.rows.length, sockets[0].isClosed], [2_000, BUFFER_MAX, true]);
  assert.match(tail.warning, /skipped/);
  await wait(1_000);
  assert.equal(sockets.length, 2);
});

test("a tail reconnects after an interruption, unless it was stopped", async (context) => {
  const { tail, sockets, wait } = await connected(context);
  sockets[0].onclose({ reason: "the node is stopping" });
  assert.match(tail.warning, /the node is stopping/);
  await wait(1_000);
  sockets[1].onopen();
  sockets[1].onclose({ reason: "" });
  tail.stop();
  await wait(10_000);
  assert.equal(sockets.length, 2);
});

test("a tail does not read a deleted topic, which would create it, and restarts when it is back", async (context) => {
  const { tail, sockets, wait, server, requested } = await connected(context);
  sockets[0].onclose({ reason: "" });
  await wait(1_000);
  // The topic is deleted during the handshake.
  delete server.partitions;
  await sockets[1].onclose({ reason: "" });
  await wait(3_000);
  await wait(3_000);
  assert.deepEqual([sockets.length, tail.isDeleted], [2, true]);
  assert.match(tail.error, /no longer exists/);
  assert.ok(requested.every((url) => url.startsWith("../admin/")));
  server.partitions = { partitions: 3 };
  await wait(3_000);
  assert.deepEqual([sockets.length, tail.isDeleted], [3, false]);
  assert.match(tail.warning, /recreated/);
});

test("a slow tail reports its lag and then skips ahead, at any rate", async (context) => {
  const { tail, sockets, wait, server } = await connected(context);
  server.lastMessageId = { ledgerId: 17, entryId: 100 };
  for (let entry = 0; entry <= 10; entry++) {
    assert.ok(!sockets[0].isClosed);
    sockets[0].onmessage(frame(entry));
    if (entry < 10) assert.equal(tail.lag.ms, entry * 1_000);
    await settle();
    await wait(1_000);
  }
  assert.match(tail.warning, /skipped/);
  assert.deepEqual([sockets.length, tail.lag.ms], [2, 0]);
});

test("a tail that keeps up has no lag, whatever the producers' clocks say", async (context) => {
  const { tail, sockets, wait, server } = await connected(context);
  for (let entry = 0; entry < 10; entry++) {
    server.lastMessageId = { ledgerId: 17, entryId: entry };
    sockets[0].onmessage(frame(entry, { publishTime: entry % 2 ? "2001" : "2040" }));
    assert.equal(tail.lag.ms, 0);
    await settle();
    await wait(entry * 2_000);
  }
  assert.equal(tail.warning, "");
});

test("an Avro value is decoded with its own version or not at all, also if that version is new", async (context) => {
  const version = (version, ...names) => ({
    version,
    type: "AVRO",
    data: JSON.stringify({ type: "record", name: "R", fields: names.map((name) => ({ name, type: "int" })) }),
  });
  const schemas = [version(0, "price", "qty")];
  const { tail, sockets, wait, server } = await connected(context, schemas);
  const shown = async (entry) => {
    sockets[0].onmessage(frame(entry, { payload: btoa("\xc8\x01\x04") }));
    await settle();
    await wait(500);
    return tail.rows[entry].text;
  };
  assert.equal(await shown(0), '{"price":100,"qty":2}');
  schemas.push(version(1, "qty", "price"));
  server["c%20d"] = { entries: [0, 1].map((schemaVersion) => ({ id: `17:${schemaVersion + 1}`, schemaVersion })) };
  assert.equal(await shown(1), '{"price":100,"qty":2}');
  assert.equal(await shown(2), '{"qty":100,"price":2}');
  assert.equal(await shown(3), "0xc80104");
  assert.equal(tail.rows[3].note, UNKNOWN_VERSION);
  delete server.schemas;
  assert.equal(await shown(4), "0xc80104");
});

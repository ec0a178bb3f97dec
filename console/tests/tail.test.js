import assert from "node:assert/strict";
import test from "node:test";
import { BUFFER_MAX, Tail } from "../src/lib/tail.js";

const FRAME = { data: JSON.stringify({ messageId: "CBEQAA==", payload: "aGk=", properties: {}, publishTime: "2026" }) };
const settle = () => new Promise(setImmediate);

/** A connected tail on fake sockets, timers and clock. */
async function connected(context) {
  const sockets = [];
  globalThis.location = { href: "https://host/prefix/ui/" };
  globalThis.WebSocket = function (url) {
    sockets.push(Object.assign(this, { url: String(url), send() {}, close: () => (this.isClosed = true) }));
  };
  context.mock.timers.enable({ apis: ["setTimeout"] });
  context.mock.method(performance, "now", () => 0);
  context.mock.method(globalThis, "fetch", async () => ({
    status: 200,
    text: async () => '{"getSchemaResponses":[]}',
  }));
  const tail = new Tail("a/b/c d");
  await tail.connect();
  sockets[0].onopen();
  const wait = (ms) => (context.mock.timers.tick(ms), settle());
  return { tail, sockets, wait };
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

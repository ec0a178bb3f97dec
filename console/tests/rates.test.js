import assert from "node:assert/strict";
import test from "node:test";
import { liveSample } from "../src/lib/rates.js";

test("rates come from a topic's counters, and from its average when they cannot be compared", () => {
  const rateIn = (topic, takenAt, messagesIn) =>
    liveSample(topic, { takenAt, total: { messagesIn, rateIn: 7 } }).rateIn;
  assert.equal(rateIn("a", 0, 100), 7);
  assert.equal(rateIn("a", 2_000, 300), 100);
  assert.equal(rateIn("a", 4_000, 0), 7, "it was loaded again");
  assert.equal(rateIn("b", 6_000, 500), 7, "another topic");
});

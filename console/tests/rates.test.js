import assert from "node:assert/strict";
import test from "node:test";
import { History } from "../src/lib/rates.js";

const reading = (takenAt, messagesIn) => ({ takenAt, total: { messagesIn, rateIn: 7, backlog: 1 } });

test("rates come from the counters of each node, and from its average when they cannot be compared", () => {
  const history = new History();
  const add = (...all) => history.add(0, new Map(all.entries())).rateIn;
  assert.equal(add(reading(0, 100), reading(0, 100)), 14);
  assert.equal(add(reading(2_000, 300), reading(4_000, 140)), 110);
  assert.equal(add(reading(2_000, 300), reading(5_000, 0)), 107, "the same snapshot, and a node that has restarted");
});

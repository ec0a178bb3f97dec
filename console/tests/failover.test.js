import assert from "node:assert/strict";
import test from "node:test";
import { electionText, settingsText, standbyStatuses } from "../src/lib/failover.js";

const AUTO = { state: "on", timeout_ms: 2_500, voters: ["east", "west", "witness"], standbys: {} };

/** The status of the only standby. */
function statusOf(changes, name = "west") {
  const all = standbyStatuses({ regions: ["east", name], home: { home: "east" } }, { ...AUTO, ...changes });
  assert.equal(all.length, 1);
  return `${all[0].tone}: ${all[0].label}: ${all[0].reason ?? ""}`;
}

test("settings are not rounded", () => {
  assert.equal(settingsText(AUTO), "Time-out 2.5 s, no loss limit, voters east, west, witness");
  assert.match(settingsText({ ...AUTO, max_loss_s: 150 }), /largest loss 150 s/);
});

test("an eligible standby may be elected only while the failover is on", () => {
  const standbys = { west: { state: "eligible" } };
  assert.equal(statusOf({ standbys }), "good: west may be elected: ");
  assert.match(statusOf({ standbys, state: "starting" }), /^warn: west may not be elected: no majority/);
  for (const state of ["pausing", "paused"])
    assert.match(statusOf({ standbys, state }), /^idle: west may not be elected: .* paused/);
});

test("a standby that may not be elected has a reason", () => {
  const withState = (state) => statusOf({ standbys: { west: { state, reason: "it lags" } } });
  assert.equal(withState("ineligible"), "warn: west may not be elected: it lags");
  assert.equal(withState("barred"), "bad: west may not be elected, and receipts do not wait for it: it lags");
  assert.match(statusOf({}), /has not caught up/);
  assert.match(statusOf({}, "north"), /not a voter/);
});

test("an election is shown with its evidence", () => {
  const election = { from: "east", to: "west", at_ms: Date.now() - 200_000, silent_ms: 5_100, votes: ["a", "west"] };
  assert.equal(electionText(election), "west was elected 3 min ago by a, west, after east was silent for 5 s");
});

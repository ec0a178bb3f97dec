// The texts that describe a namespace's failover. They follow `meridian geo`.
/** @import { AutoFailover, Election, PossibleLoss, Replicated } from "./types.js" */
/** @import { Tone } from "../parts/bits.js" */
import { ago, span } from "./format.js";

/** @typedef {{ tone: Tone, label: string, reason?: string }} Status */

/** @type {Record<AutoFailover["state"], Status>} */
export const STATES = {
  starting: { tone: "warn", label: "Starts when a majority confirms it" },
  on: { tone: "good", label: "On" },
  pausing: { tone: "warn", label: "Pauses when a majority confirms it" },
  paused: { tone: "idle", label: "Paused" },
};

/** Settings are shown in seconds, because `span` rounds. @param {AutoFailover} auto */
export function settingsText({ timeout_ms, max_loss_s, voters }) {
  const loss = max_loss_s ? `largest loss ${max_loss_s} s` : "no loss limit";
  return `Time-out ${timeout_ms / 1_000} s, ${loss}, voters ${voters.join(", ")}`;
}

/** @param {AutoFailover} auto @param {string} name @returns {Status} */
function eligibility({ state, voters, standbys }, name) {
  const label = `${name} may not be elected`;
  const standby = standbys[name];
  if (state === "paused" || state === "pausing")
    return { tone: "idle", label, reason: "the automatic failover is paused" };
  if (standby?.state === "barred")
    return { tone: "bad", label: `${label}, and receipts do not wait for it`, reason: standby.reason };
  if (state === "starting")
    return { tone: "warn", label, reason: "no majority of the voters has confirmed the primary region yet" };
  if (!voters.includes(name))
    return { tone: "warn", label, reason: "it is not a voter: run `meridian geo protect --auto-failover` again" };
  if (standby?.state === "eligible") return { tone: "good", label: `${name} may be elected` };
  return { tone: "warn", label, reason: standby?.reason ?? "it has not caught up with this primary region yet" };
}

/** Whether each standby may be elected, also those without a state in the record. @param {Replicated} namespace @param {AutoFailover} auto */
export const standbyStatuses = ({ regions, home }, auto) =>
  regions.filter((name) => name !== home?.home).map((name) => eligibility(auto, name));

/** The surviving regions cannot count what they did not receive. @param {PossibleLoss} loss */
export function lossText({ region, lastHeardMs }) {
  const contact = lastHeardMs
    ? `was last heard from ${ago(lastHeardMs).replace("now", "just now")}`
    : "is unreachable, and its last contact is unknown";
  return `Region ${region} ${contact}. Messages and acknowledgements that it had not replicated are missing until it is back, and are lost if it never returns. Only ${region} knows how many there are.`;
}

/** @param {Election} election */
export const electionText = ({ from, to, at_ms, silent_ms, votes }) =>
  `${to} was elected ${ago(at_ms)} by ${votes.join(", ")}, after ${from} was silent for ${span(silent_ms)}`;

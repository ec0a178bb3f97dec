// The texts that describe a namespace's failover. They follow `meridian geo`.
/** @import { AutoFailover, Election, PossibleLoss, Verdict } from "./types.js" */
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
  const loss = max_loss_s === undefined ? "no loss limit" : `largest loss ${max_loss_s} s`;
  return `Time-out ${timeout_ms / 1_000} s, ${loss}, voters ${voters.join(", ")}`;
}

/** Whether a standby may be elected, by the server's verdict. @param {Verdict} verdict @returns {Status} */
export function standbyStatus({ standby, blockers: [blocker], warnings, isBarred, rehearsal }) {
  if (blocker) {
    const label = `${standby} may not be elected`;
    if (isBarred) return { tone: "bad", label: `${label}, and receipts do not wait for it`, reason: blocker.what };
    return { tone: blocker.severity === "notice" ? "idle" : "warn", label, reason: blocker.what };
  }
  const label = `${standby} may be elected${rehearsal?.result === "passed" ? ", as a rehearsal has confirmed" : ""}`;
  const warning = warnings.find(({ severity }) => severity !== "notice");
  return warning ? { tone: "warn", label, reason: warning.what } : { tone: "good", label };
}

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

// The dialog that redrives a dead-letter topic.
/** @import { TabProps } from "../lib/types.js" */
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, request, reasonOf } from "../lib/api.js";
import { count, counted } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { splitTopic, subscriptionPath, topicPath, wholeTopic } from "../lib/names.js";
import { originOf, redrive } from "../lib/redrive.js";
import { readEntries } from "../lib/scan.js";
import { Notice } from "../parts/bits.js";
import { Confirm } from "../parts/dialog.js";

/** Tracks redriven messages if the user picks no existing subscription. */
const DEFAULT_SUBSCRIPTION = "redrive";

/** The original topic of the newest dead letter. @param {string[]} parts */
async function guessTarget(parts) {
  for (const part of parts) {
    const origin = originOf((await readEntries(part, null, "limit=1")).entries[0]?.messages[0]);
    if (origin) return wholeTopic(origin);
  }
  return "";
}

/** @param {TabProps & { onClose: () => void }} props */
function Redrive({ topic, parts, stats, onClose }) {
  const names = Object.keys(stats.subscriptions).filter((name) => stats.subscriptions[name].isDurable);
  const [subscription, setSubscription] = useState(
    names.includes(DEFAULT_SUBSCRIPTION) ? DEFAULT_SUBSCRIPTION : (names[0] ?? DEFAULT_SUBSCRIPTION),
  );
  const guess = useLoad(() => guessTarget(parts), [topic]);
  const [typed, setTyped] = useState(/** @type {string | undefined} */ (undefined));
  const [moved, setMoved] = useState(0);
  const isOpen = useRef(true);
  useEffect(() => () => void (isOpen.current = false), []);
  const target = splitTopic((typed ?? guess.data ?? "").trim());
  const run = async () => {
    if (!target || wholeTopic(target.full) === wholeTopic(topic))
      throw new Error("The target must be a different topic.");
    if (!target.full.startsWith("persistent://")) throw new Error("The target must be a persistent topic.");
    const tally = { moved: 0, left: new Map() };
    const shouldContinue = () => (setMoved(tally.moved), isOpen.current);
    try {
      // Publishing would create a topic whose name was mistyped.
      const { partitions } = await request(`admin/v2/${topicPath(target.full)}/partitions`);
      if (!partitions) await request(`admin/v2/${topicPath(target.full)}/stats`);
      await request(subscriptionPath(topic, subscription), { method: "PUT", body: "earliest" }).catch((error) => {
        if (!(error instanceof ApiError && error.status === 409)) throw error;
      });
      for (const part of parts) {
        const { msgBacklog: backlog, consumers } = (await request(`admin/v2/${topicPath(part)}/stats`)).subscriptions[
          subscription
        ];
        // Consumers would process the same messages, or block their acknowledgement.
        if (consumers.length)
          throw new Error(`Subscription ${subscription} has consumers: stop them, or choose another.`);
        await redrive({ topic: part, subscription, backlog, target: target.full }, tally, shouldContinue);
      }
    } catch (error) {
      throw new Error(`${reasonOf(error)} (${count(tally.moved)} redriven; the rest remain in the backlog.)`, {
        cause: error,
      });
    }
    const left = [...tally.left].map(([why, number]) => ` Skipped: ${count(number)} ${why}.`);
    return `Redrove ${counted(tally.moved, "message")} to ${target.full}.${left.join("")}`;
  };
  /** @param {string} name */
  const option = (name) => html`<option value=${name}>
    ${name} (${names.includes(name) ? `${count(stats.subscriptions[name].msgBacklog)} in backlog` : "new, starts at the oldest message"})</option>`;
  return html`
    <${Confirm} title="Redrive dead letters" verb="Redrive" name=${target?.full.replace(/^persistent:\/\//, "") ?? "…"}
      isReady=${Boolean(target)} run=${run} onClose=${onClose}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${subscription} onChange=${withValue(setSubscription)}>${[...new Set([...names, DEFAULT_SUBSCRIPTION])].map(option)}</select>
      </label>
      <label>Target topic<input value=${typed ?? guess.data ?? ""} placeholder="tenant/namespace/topic" onInput=${withValue(setTyped)} /></label>
      ${guess.error && html`<${Notice} tone="bad">${guess.error}<//>`}
      ${moved > 0 && html`<p role="status">${count(moved)} redriven so far.</p>`}
    <//>`;
}

/** @param {TabProps} props */
export function RedriveButton(props) {
  const [isOpen, setOpen] = useState(false);
  const onClose = () => {
    setOpen(false);
    props.reload();
  };
  return html`<button onClick=${() => setOpen(true)}>Redrive…</button>${isOpen && html`<${Redrive} ...${props} onClose=${onClose} />`}`;
}

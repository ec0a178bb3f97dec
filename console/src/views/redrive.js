// Sending dead letters back.
/** @import { TabProps } from "../lib/types.js" */
import { useEffect, useRef, useState } from "preact/hooks";
import { Refusal, ask, reasonOf } from "../lib/api.js";
import { count, counted } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { splitTopic, subscriptionPath, topicPath, wholeTopic } from "../lib/names.js";
import { originOf, redrive } from "../lib/redrive.js";
import { stretch } from "../lib/scan.js";
import { Notice } from "../parts/bits.js";
import { Confirm } from "../parts/dialog.js";

/** Remembers what was sent back, where the topic has no subscription for that. */
const OWN = "redrive";

/** Where the newest dead letter came from. @param {string[]} parts */
async function guessTarget(parts) {
  for (const part of parts) {
    const origin = originOf((await stretch(part, null, "limit=1")).entries[0]?.messages[0]);
    if (origin) return wholeTopic(origin);
  }
  return "";
}

/** @param {TabProps & { onClose: () => void }} props */
function Redrive({ topic, parts, stats, onClose }) {
  const names = Object.keys(stats.subscriptions).filter((name) => stats.subscriptions[name].isDurable);
  const [subscription, setSubscription] = useState(names.includes(OWN) ? OWN : (names[0] ?? OWN));
  const guess = useLoad(() => guessTarget(parts), [topic]);
  const [typed, setTyped] = useState(/** @type {string | undefined} */ (undefined));
  const [moved, setMoved] = useState(0);
  const isOpen = useRef(true);
  useEffect(() => () => void (isOpen.current = false), []);
  const target = splitTopic((typed ?? guess.data ?? "").trim());
  const run = async () => {
    if (!target || wholeTopic(target.full) === wholeTopic(topic)) throw new Error("Name another topic than this one.");
    if (!target.full.startsWith("persistent://")) throw new Error("That topic stores nothing: name a persistent one.");
    const tally = { moved: 0, left: new Map() };
    const goesOn = () => (setMoved(tally.moved), isOpen.current);
    try {
      // Publishing would create a topic whose name was mistyped.
      const { partitions } = await ask(`admin/v2/${topicPath(target.full)}/partitions`);
      if (!partitions) await ask(`admin/v2/${topicPath(target.full)}/stats`);
      await ask(subscriptionPath(topic, subscription), { method: "PUT", body: "earliest" }).catch((error) => {
        if (!(error instanceof Refusal && error.status === 409)) throw error;
      });
      for (const part of parts) {
        const { msgBacklog: backlog, consumers } = (await ask(`admin/v2/${topicPath(part)}/stats`)).subscriptions[
          subscription
        ];
        // They would work on the same messages, or keep these from being acknowledged.
        if (consumers.length)
          throw new Error(`Subscription ${subscription} has consumers: stop them, or choose another.`);
        await redrive({ topic: part, subscription, backlog, target: target.full }, tally, goesOn);
      }
    } catch (error) {
      throw new Error(`${reasonOf(error)} (${count(tally.moved)} were sent back; the others are still here.)`, {
        cause: error,
      });
    }
    const left = [...tally.left].map(([why, number]) => ` Left here: ${count(number)} ${why}.`);
    return `${counted(tally.moved, "message")} went back to ${target.full}.${left.join("")}`;
  };
  /** @param {string} name */
  const option = (name) => html`<option value=${name}>
    ${name} (${names.includes(name) ? `${count(stats.subscriptions[name].msgBacklog)} waiting` : "new: all that is stored"})</option>`;
  return html`
    <${Confirm} title="Redrive dead letters" verb="Redrive" name=${target?.full.replace(/^persistent:\/\//, "") ?? "…"}
      isReady=${Boolean(target)} run=${run} onClose=${onClose}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of its topic gets it again.
        Messages that came from another topic stay. Closing this stops it.</p>
      <label>The backlog of
        <select value=${subscription} onChange=${withValue(setSubscription)}>${[...new Set([...names, OWN])].map(option)}</select>
      </label>
      <label>Back to<input value=${typed ?? guess.data ?? ""} placeholder="tenant/namespace/topic" onInput=${withValue(setTyped)} /></label>
      ${guess.error && html`<${Notice} tone="bad">${guess.error}<//>`}
      ${moved > 0 && html`<p role="status">${count(moved)} sent back so far.</p>`}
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

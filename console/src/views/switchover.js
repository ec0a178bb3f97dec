// Switchover of a namespace's primary region. The server runs it; confirmation requires a successful dry run.
/** @import { Obstacle, Outcome, Replicated } from "../lib/types.js" */
import { useState } from "preact/hooks";
import { request } from "../lib/api.js";
import { counted, span } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { Notice, LoadStatus } from "../parts/bits.js";
import { Confirm } from "../parts/dialog.js";

/** @param {Obstacle} obstacle */
const describe = ({ what, advice }) => `Blocked: ${what}. Remedy: ${advice}.`;

/** @param {{ namespace: Replicated, own: string, onClose: () => void }} props */
export function Switchover({ namespace: { name, regions, home }, own, onClose }) {
  const [to, setTo] = useState(regions.find((one) => one !== (home?.home ?? own)) ?? own);
  const [redeliver, setRedeliver] = useState(false);
  /** @param {{ dryRun: boolean }} how @returns {Promise<Outcome>} */
  const move = (how) =>
    request("ui/api/switchover", { method: "POST", body: { namespace: name, to, redeliver, ...how } });
  const dry = useLoad(() => move({ dryRun: true }), [to, redeliver]);
  const run = async () => {
    const { outcome, obstacle, pauseMs = 0, redelivered = 0 } = await move({ dryRun: false });
    if (obstacle) throw new Error(`${name} was not switched over. ${describe(obstacle)}`);
    if (outcome === "there") return `${to} was already the primary region of ${name}.`;
    const again = redelivered ? ` ${counted(redelivered, "message")} will be redelivered.` : "";
    return `${to} is now the primary region of ${name}. It was unavailable for ${span(pauseMs)}.${again}`;
  };
  const { outcome, steps = [], obstacle, obstacles = obstacle ? [obstacle] : [] } = dry.data ?? {};
  return html`
    <${Confirm} title="Switch over ${name}" verb="Switch over" name=${name} isReady=${outcome === "would"} run=${run} onClose=${onClose}>
      <label>New primary region
        <select value=${to} onChange=${withValue(setTo)}>${regions.map((one) => html`<option value=${one}>${one}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${redeliver} onChange=${() => setRedeliver(!redeliver)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${dry.reload}>Refresh</button></header>
        <${LoadStatus} of=${dry} />
        ${outcome === "there" && html`<p>${to} is already the primary region.</p>`}
        <ol>${steps.map((step) => html`<li>${step}</li>`)}</ol>
        ${obstacles.map((one) => html`<${Notice} tone="warn">${describe(one)}<//>`)}
      </section>
    <//>`;
}

// Moving the home of a namespace. The server plans and drives it; nothing can be confirmed before its dry run is shown.
/** @import { Obstacle, Outcome, Replicated } from "../lib/types.js" */
import { useState } from "preact/hooks";
import { ask } from "../lib/api.js";
import { counted, span } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { Notice, Trouble } from "../parts/bits.js";
import { Confirm } from "../parts/dialog.js";

/** @param {Obstacle} obstacle */
const words = ({ what, advice }) => `In the way: ${what}. What to do: ${advice}.`;

/** @param {{ namespace: Replicated, own: string, onClose: () => void }} props */
export function Switchover({ namespace: { name, regions, home }, own, onClose }) {
  const [to, setTo] = useState(regions.find((one) => one !== (home?.home ?? own)) ?? own);
  const [redeliver, setRedeliver] = useState(false);
  /** @param {{ dryRun: boolean }} how @returns {Promise<Outcome>} */
  const move = (how) => ask("ui/api/switchover", { method: "POST", body: { namespace: name, to, redeliver, ...how } });
  const dry = useLoad(() => move({ dryRun: true }), [to, redeliver]);
  const run = async () => {
    const { outcome, obstacle, pauseMs = 0, redelivered = 0 } = await move({ dryRun: false });
    if (obstacle) throw new Error(`${name} stays where it is. ${words(obstacle)}`);
    if (outcome === "there") return `${name} was at home in ${to} already.`;
    const again = redelivered ? ` ${counted(redelivered, "message")} will be delivered again.` : "";
    return `${name} is at home in ${to} now. Nobody was served for ${span(pauseMs)}.${again}`;
  };
  const { outcome, steps = [], obstacle, obstacles = obstacle ? [obstacle] : [] } = dry.data ?? {};
  return html`
    <${Confirm} title="Switch over ${name}" verb="Switch over" name=${name} isReady=${outcome === "would"} run=${run} onClose=${onClose}>
      <label>New home
        <select value=${to} onChange=${withValue(setTo)}>${regions.map((one) => html`<option value=${one}>${one}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${redeliver} onChange=${() => setRedeliver(!redeliver)} />
        Leave although messages are not acknowledged; they come again (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${dry.reload}>Look again</button></header>
        <${Trouble} of=${dry} />
        ${outcome === "there" && html`<p>It is at home in ${to} already.</p>`}
        <ol>${steps.map((step) => html`<li>${step}</li>`)}</ol>
        ${obstacles.map((one) => html`<${Notice} tone="warn">${words(one)}<//>`)}
      </section>
    <//>`;
}

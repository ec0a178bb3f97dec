// Readiness, switchover and failover of a namespace. The server runs them; confirmation requires a successful dry run.
/** @import { Blocker, Caller, Obstacle, Outcome, PossibleLoss, Replicated } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { useState } from "preact/hooks";
import { request } from "../lib/api.js";
import { lossText } from "../lib/failover.js";
import { ago, counted, span } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { Notice, LoadStatus, state } from "../parts/bits.js";
import { Confirm, Dialog, close, useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

const TOPICS_SHOWN = 5;

/** @typedef {{ namespace: Replicated, own: string, onClose: () => void }} MoveProps */

/** @type {Record<Obstacle["severity"], string>} */
const SEVERITIES = { notice: "Notice", outage: "Outage", loss: "Data loss", blocked: "Blocked" };

/** Shows the commands in a text of the server as code. @param {string} text */
const withCode = (text) => text.split("`").map((part, at) => (at % 2 ? html`<code>${part}</code>` : part));

/** @param {Blocker} obstacle */
const describe = ({ what, advice }) => `Blocked: ${what}. Remedy: ${advice}.`;

/** @param {string[]} regions @param {string} to @param {(to: string) => void} setTo */
const targetField = (regions, to, setTo) => html`
  <label>New primary region
    <select value=${to} onChange=${withValue(setTo)}>${regions.map((one) => html`<option value=${one}>${one}</option>`)}</select>
  </label>`;

/** @param {{ name: string, to: string }} props */
function StandbyCheck({ name, to }) {
  /** @returns {Promise<{ ready: boolean, obstacles: Obstacle[] }>} */
  const load = () => request("ui/api/readiness", { method: "POST", body: { namespace: name, to } });
  const check = useLoad(load, [name, to]);
  const { ready, obstacles = [] } = check.data ?? {};
  return html`
    <section class="plan" aria-label="Region ${to}">
      <header><h3>${to} ${check.data && (ready ? state("good", "Ready") : state("warn", "Not ready"))}</h3></header>
      <${LoadStatus} of=${check} />
      ${ready && html`<p>A switchover to ${to} would lose nothing, and every client could go on.</p>`}
      ${obstacles.map(
        ({ severity, what, remedy }) => html`
        <${Notice} tone=${severity === "notice" ? "idle" : "warn"}>
          <p><strong>${SEVERITIES[severity]}:</strong> ${withCode(what)}.</p><p><strong>Remedy:</strong> ${withCode(remedy)}.</p>
        <//>`,
      )}
    </section>`;
}

/** @param {MoveProps} props */
function Readiness({ namespace: { name, regions, home }, own, onClose }) {
  const [round, setRound] = useState(0);
  const standbys = regions.filter((one) => one !== (home?.home ?? own));
  return html`
    <${Dialog} title="Readiness of ${name}" onClose=${onClose}>
      <p>${home?.protected ? `It is protected, and its primary region is ${home.home}.` : withCode("It is not protected: `meridian geo protect` makes the standbys mirror all of its state.")}</p>
      ${standbys.map((to) => html`<${StandbyCheck} key="${round} ${to}" name=${name} to=${to} />`)}
      <footer><button onClick=${() => setRound(round + 1)}>Check again</button><button onClick=${close}>Close</button></footer>
    <//>`;
}

/** @type {Column<PossibleLoss["topics"][number]>[]} */
const RECEIVED = [
  { title: "Topic", kind: "wide", cell: (row) => html`<bdi>${row.topic.split("/").at(-1)}</bdi>` },
  { title: "Last entry", kind: "extra", cell: (row) => row.upTo ?? "none" },
  { title: "Received", cell: (row) => row.storedMs && ago(row.storedMs) },
];

/** @param {PossibleLoss} loss */
function expectedLoss(loss) {
  const topics = loss.topics.toSorted((a, b) => (b.storedMs ?? 0) - (a.storedMs ?? 0));
  return html`
    <${Notice} tone="warn"><strong>Expected loss.</strong> ${lossText(loss)}<//>
    ${topics.length > 0 && html`<${Table} columns=${RECEIVED} rows=${topics.slice(0, TOPICS_SHOWN)} />`}
    ${topics.length > TOPICS_SHOWN && html`<p class="dim">The ${TOPICS_SHOWN} most recent of ${counted(topics.length, "topic")}.</p>`}`;
}

/** @param {Outcome} [outcome] */
const blockersOf = ({ obstacle, obstacles = [] } = { outcome: "would" }) => (obstacle ? [obstacle] : obstacles);

/** @param {string[]} [warnings] */
const warningsOf = (warnings = []) => warnings.map((text) => html`<p><strong>Warning:</strong> ${withCode(text)}</p>`);

/** @param {{ dry: ReturnType<typeof useLoad<Outcome>>, to: string }} props */
const DryRun = ({ dry, to }) => html`
  <section class="plan" aria-label="Dry run">
    <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${dry.reload}>Refresh</button></header>
    <${LoadStatus} of=${dry} />
    ${dry.data?.outcome === "there" && html`<p>${to} is already the primary region.</p>`}
    <ol>${dry.data?.steps?.map((step) => html`<li>${step}</li>`)}</ol>
    ${blockersOf(dry.data).map((one) => html`<${Notice} tone="warn">${withCode(describe(one))}<//>`)}
    ${dry.data?.missing?.map(expectedLoss)}
    ${warningsOf(dry.data?.warnings)}
  </section>`;

/** @param {MoveProps} props */
function Failover({ namespace: { name, regions, home }, own, onClose }) {
  const [to, setTo] = useState(own);
  /** Consent covers only the dry run that the user has seen. */
  const [accepted, accept] = useState(/** @type {Outcome | undefined} */ (undefined));
  /** @param {{ dryRun: boolean, acceptLoss?: boolean }} how @returns {Promise<Outcome>} */
  const move = (how) => request("ui/api/failover", { method: "POST", body: { namespace: name, to, ...how } });
  const dry = useLoad(() => move({ dryRun: true }), [to]);
  const isPossible = dry.data?.outcome === "would";
  const needsConsent = isPossible && blockersOf(dry.data).length > 0;
  const acceptLoss = needsConsent && accepted === dry.data;
  const run = async () => {
    const { outcome, obstacle, missing = [], warnings } = await move({ dryRun: false, acceptLoss });
    if (obstacle) throw new Error(`${name} was not failed over. ${describe(obstacle)}`);
    if (outcome === "there") return `${to} was already the primary region of ${name}.`;
    return html`<p>${to} is now the primary region of ${name}.</p>${missing.map((one) => html`<p>${lossText(one)}</p>`)}${warningsOf(warnings)}`;
  };
  const standbys = regions.filter((one) => one !== home?.home || one === to);
  return html`
    <${Confirm} title="Fail over ${name}" verb="Fail over" name=${name} isReady=${isPossible && (!needsConsent || acceptLoss)} run=${run} onClose=${onClose}>
      <p>Fail over only if the primary region is lost. While it responds, a switchover moves the namespace without loss.</p>
      ${targetField(standbys, to, setTo)}
      <${DryRun} dry=${dry} to=${to} />
      ${
        needsConsent &&
        html`<label class="check"><input type="checkbox" checked=${acceptLoss} onChange=${() => accept(acceptLoss ? undefined : dry.data)} />
        Fail over anyway, and accept the loss (--accept-loss)</label>`
      }
    <//>`;
}

/** @param {MoveProps} props */
function Switchover({ namespace: { name, regions, home }, own, onClose }) {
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
  return html`
    <${Confirm} title="Switch over ${name}" verb="Switch over" name=${name} isReady=${dry.data?.outcome === "would"} run=${run} onClose=${onClose}>
      ${targetField(regions, to, setTo)}
      <label class="check"><input type="checkbox" checked=${redeliver} onChange=${() => setRedeliver(!redeliver)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <${DryRun} dry=${dry} to=${to} />
    <//>`;
}

/** Only a super user may contact the other regions, and a failover starts in a region that survived. @param {{ caller: Caller, namespace: Replicated }} props */
export function MoveButtons({ caller, namespace }) {
  const { dialog, open } = useDialog();
  if (!caller.isOperator) return null;
  const button = (/** @type {string} */ verb, /** @type {Function} */ Form) =>
    html`<button aria-label="${verb} ${namespace.name}" onClick=${() => open(Form, { namespace, own: caller.region })}>${verb}…</button>`;
  return html`
    ${button("Check readiness", Readiness)}
    ${button("Switch over", Switchover)}
    ${namespace.home?.home !== caller.region && button("Fail over", Failover)}
    <div class="dialogs">${dialog}</div>`;
}

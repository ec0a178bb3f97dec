// The live tail of a topic.
/** @import { TabProps } from "../lib/types.js" */
/** @import { MessageRow } from "../lib/scan.js" */
import { useEffect, useMemo, useState } from "preact/hooks";
import { count, counted } from "../lib/format.js";
import { UNKNOWN_VERSION } from "../lib/frames.js";
import { html, withValue } from "../lib/html.js";
import { contains } from "../lib/scan.js";
import { BUFFER_MAX, Tail } from "../lib/tail.js";
import { Notice, state } from "../parts/bits.js";
import { VERBATIM } from "../parts/dialog.js";
import { ExportMessages, MessageTable } from "./messages.js";

const REDRAW_MS = 250;
const LIVE_LAG_MS_MAX = 2_000;

/** @param {Tail} tail @returns {["good" | "warn" | "bad", string]} */
function statusOf({ isDeleted, isConnected, lag }) {
  if (isDeleted) return ["bad", "Stopped"];
  if (!isConnected) return ["warn", "Connecting…"];
  return lag.ms < LIVE_LAG_MS_MAX ? ["good", "Live"] : ["warn", `At least ${Math.floor(lag.ms / 1_000)} s behind`];
}

/** @param {TabProps} props */
export function LiveTail({ topic, parts }) {
  const tail = useMemo(() => new Tail(topic), [topic]);
  const [, redraw] = useState("");
  const [search, setSearch] = useState("");
  /** What is shown while paused. The tail keeps reading. */
  const [paused, setPaused] = useState(/** @type {{ rows: MessageRow[], received: number } | null} */ (null));
  useEffect(() => {
    tail.connect();
    const timer = setInterval(
      () => redraw(String([tail.received, statusOf(tail), tail.warning, tail.error])),
      REDRAW_MS,
    );
    return () => (clearInterval(timer), tail.stop());
  }, [tail]);
  tail.filter = (row) => contains(row, search);
  const rows = (paused ?? tail).rows.filter(tail.filter).reverse();
  const togglePause = () => setPaused(paused ? null : { rows: [...tail.rows], received: tail.received });
  const clear = () => {
    Object.assign(tail, { rows: [], received: 0, warning: "" });
    setPaused(paused && { rows: [], received: 0 });
    redraw("");
  };
  const status = paused
    ? state("idle", `Paused, ${count(tail.received - paused.received)} new`)
    : state(...statusOf(tail));
  return html`
    <header>
      <span role="status">${status}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${VERBATIM} value=${search} onInput=${withValue(setSearch)} />
        <button onClick=${togglePause}>${paused ? "Resume" : "Pause"}</button>
        <button onClick=${clear}>Clear</button>
      </div>
    </header>
    ${tail.error && html`<${Notice} tone="bad">${tail.error}<//>`}
    ${tail.warning && html`<${Notice} tone="warn">${tail.warning}<//>`}
    ${rows.some((row) => row.note === UNKNOWN_VERSION) && html`<${Notice} tone="warn">${UNKNOWN_VERSION}<//>`}
    <${MessageTable} rows=${rows} parts=${parts} subscriptions=${[]} empty=${tail.error ? "" : "Waiting for new messages…"} />
    <footer>
      <span class="dim">${counted(tail.received, "message")} received. The newest ${BUFFER_MAX} are kept.</span>
      <${ExportMessages} rows=${rows} />
    </footer>`;
}

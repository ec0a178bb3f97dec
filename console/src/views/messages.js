// The messages of a topic, decoded and filtered.
/** @import { TabProps } from "../lib/types.js" */
/** @import { Found } from "../lib/scan.js" */
/** @import { Column } from "../parts/table.js" */
import { useEffect, useState } from "preact/hooks";
import { reasonOf } from "../lib/api.js";
import { indented } from "../lib/decode.js";
import { counted, iso, moment, size } from "../lib/format.js";
import { html, withFields } from "../lib/html.js";
import { originOf } from "../lib/redrive.js";
import { amend } from "../lib/route.js";
import { Scan } from "../lib/scan.js";
import { Notice } from "../parts/bits.js";
import { Dialog, close } from "../parts/dialog.js";
import { Export, Table } from "../parts/table.js";
import { RedriveButton } from "./redrive.js";
import { Seek } from "./subscriptions.js";

const FIELDS = ["source", "key", "property", "text", "from", "until"];
const PREVIEW_MAX = 300;

/** @param {string} topic @param {URLSearchParams} query */
function useScan(topic, query) {
  const [source, key, property, text, from, until] = FIELDS.map((field) => query.get(field) ?? "");
  const [state, setState] = useState(/** @type {{ scan?: Scan, isBusy?: boolean, error?: string }} */ ({}));
  const [round, setRound] = useState(0);
  /** @param {Scan} scan */
  const more = async (scan) => {
    setState({ scan, isBusy: true });
    const error = await scan.more().then(() => undefined, reasonOf);
    setState((old) => (old.scan === scan ? { scan, error } : old));
  };
  useEffect(() => {
    // The last second counts as a whole.
    const times = { from: Date.parse(from) || undefined, until: Date.parse(until) + 999 || undefined };
    more(
      new Scan(topic, { source: /^(oldest$|of:.)/.test(source) ? source : "newest", key, property, text, ...times }),
    );
  }, [topic, source, key, property, text, from, until, round]);
  return { ...state, more, again: () => setRound(round + 1) };
}

/** @param {{ query: URLSearchParams, subscriptions: string[], again: () => void }} props */
function Filters({ query, subscriptions, again }) {
  const submit = withFields((fields) => {
    const values = FIELDS.map((field) => [field, String(fields.get(field)).trim()]);
    if (values.every(([field, value]) => value === (query.get(field) ?? ""))) again();
    else amend(Object.fromEntries(values));
  });
  /** @param {string} name @param {string} label @param {object} [more] */
  const field = (name, label, more) =>
    html`<label>${label}<input name=${name} defaultValue=${query.get(name) ?? ""} ...${more} /></label>`;
  const sources = [
    ["", "Newest first"],
    ["oldest", "Oldest first"],
    ...subscriptions.map((name) => [`of:${name}`, `Backlog of ${name}`]),
  ];
  return html`
    <form class="filters" onSubmit=${submit}>
      <label>Read
        <select name="source">
          ${sources.map(([value, words]) => html`<option value=${value} defaultSelected=${value === query.get("source")}>${words}</option>`)}
        </select>
      </label>
      ${field("key", "Key")}${field("property", "Property", { placeholder: "name=value" })}${field("text", "Value contains")}
      ${field("from", "From", { type: "datetime-local", step: 1 })}${field("until", "Until", { type: "datetime-local", step: 1 })}
      <button class="primary">Show</button>
    </form>`;
}

/** @param {{ found: Found, subscriptions: string[], onSeek: (name: string) => void, onClose: () => void }} props */
function Details({ found: { id, entry, message, schema, text, note }, subscriptions, onSeek, onClose }) {
  const facts = [
    ["Published", `${moment(entry.publishTime)} by ${entry.producer}`],
    ["Event time", message?.eventTime && moment(message.eventTime)],
    ["Key", message?.key],
    ["Size", message && size(message.size)],
    ["Schema", schema && `${schema.type}, version ${schema.version}`],
  ].filter(([, value]) => value);
  const list = (/** @type {unknown[][]} */ pairs) =>
    html`<dl>${pairs.map(([name, value]) => html`<dt>${name}</dt><dd>${value}</dd>`)}</dl>`;
  const properties = Object.entries(message?.properties ?? {});
  return html`
    <${Dialog} title="Message ${id}" onClose=${onClose}>
      ${list(facts)}
      ${properties.length > 0 && html`<h3>Properties</h3>${list(properties)}`}
      ${note && html`<${Notice} tone="idle">${note}<//>`}
      ${text && html`<pre tabindex="0" aria-label="Value">${indented(text)}</pre>`}
      <footer>
        ${
          subscriptions.length > 0 &&
          html`
          <form class="tools" onSubmit=${withFields((fields) => onSeek(String(fields.get("name"))))}>
            <select name="name" aria-label="Subscription">${subscriptions.map((name) => html`<option value=${name}>${name}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`
        }
        <button onClick=${close}>Close</button>
      </footer>
    <//>`;
}

/** @param {Found[]} found */
const exported = (found) => [
  ["id", "published", "producer", "key", "properties", "value"],
  ...found.map(({ id, entry, message, text }) => [
    id,
    iso(entry.publishTime),
    entry.producer,
    message?.key,
    JSON.stringify(message?.properties),
    text,
  ]),
];

/** @param {TabProps} props */
export function Messages(props) {
  const {
    parts: [topic],
    stats,
    query,
  } = props;
  const { scan, isBusy, error, more, again } = useScan(topic, query);
  const [open, setOpen] = useState(/** @type {{ found: Found, seek?: string } | null} */ (null));
  const subscriptions = Object.keys(stats.subscriptions).filter((name) => stats.subscriptions[name].isDurable);
  const found = scan?.found ?? [];
  /** @type {Column<Found>[]} */
  const columns = [
    {
      title: "Message",
      cell: (row) =>
        html`<button class="link" aria-label="Message ${row.id}" onClick=${() => setOpen({ found: row })}>${row.id}</button>`,
    },
    { title: "Published", kind: "extra", cell: (row) => moment(row.entry.publishTime) },
    { title: "Key", kind: "name extra", cell: (row) => row.message?.key },
    {
      title: "Value",
      kind: "value",
      cell: (row) => row.text.slice(0, PREVIEW_MAX) || html`<span class="dim">${row.note}</span>`,
    },
    { title: "Size", kind: "number extra", cell: (row) => row.message && size(row.message.size) },
  ];
  const onClose = () => setOpen(null);
  const reach = `${counted(found.length, "message")} in ${counted(scan?.looked ?? 0, "entry", "entries")}`;
  return html`
    <${Filters} key=${String(query)} query=${query} subscriptions=${subscriptions} again=${again} />
    ${error && html`<${Notice} tone="bad">${error}<//>`}
    <${Table} key="table ${query}" columns=${columns} rows=${found} empty=${isBusy ? "Reading…" : error ? "" : "No message was found."} />
    <footer>
      <span class="dim" role="status">${isBusy ? "Reading…" : `${reach}${scan?.hasMore ? "; there are more" : ""}.`}</span>
      ${found.some((one) => originOf(one.message)) && html`<${RedriveButton} ...${props} />`}
      <${Export} name="messages" rows=${() => exported(found)} />
      <button disabled=${isBusy || !scan?.hasMore} onClick=${() => scan && more(scan)}>Read further</button>
    </footer>
    ${
      open &&
      (open.seek
        ? html`<${Seek} topic=${topic} isWhole=${true} name=${open.seek} id=${open.found.id} onClose=${onClose} />`
        : html`<${Details} found=${open.found} subscriptions=${subscriptions} onClose=${onClose}
          onSeek=${(/** @type {string} */ seek) => setOpen({ ...open, seek })} />`)
    }`;
}

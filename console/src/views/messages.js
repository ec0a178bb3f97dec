// The messages of a topic, decoded and filtered.
/** @import { TabProps } from "../lib/types.js" */
/** @import { MessageRow } from "../lib/scan.js" */
/** @import { Column } from "../parts/table.js" */
import { useEffect, useState } from "preact/hooks";
import { reasonOf } from "../lib/api.js";
import { indented } from "../lib/decode.js";
import { count, counted, iso, moment, size } from "../lib/format.js";
import { html, withFields } from "../lib/html.js";
import { originOf } from "../lib/redrive.js";
import { amend } from "../lib/route.js";
import { Scan } from "../lib/scan.js";
import { Notice } from "../parts/bits.js";
import { Dialog, close, useDialog } from "../parts/dialog.js";
import { Export, Table } from "../parts/table.js";
import { publishes } from "./publish.js";
import { RedriveButton } from "./redrive.js";
import { Seek } from "./subscriptions.js";

const FIELDS = ["source", "key", "property", "text", "from", "until"];
const PREVIEW_MAX = 300;

/** @param {string[]} parts @param {URLSearchParams} query */
function useScan(parts, query) {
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
    // The range includes all of its last second.
    const times = { from: Date.parse(from) || undefined, until: Date.parse(until) + 999 || undefined };
    const scan = new Scan(parts, {
      source: /^(oldest$|of:.)/.test(source) ? source : "newest",
      key,
      property,
      text,
      ...times,
    });
    more(scan);
    return () => void (scan.isCancelled = true);
  }, [parts[0], parts.length, source, key, property, text, from, until, round]);
  const restart = () => setRound((old) => old + 1);
  useEffect(() => {
    publishes.addEventListener("published", restart);
    return () => publishes.removeEventListener("published", restart);
  }, []);
  return { ...state, more, restart };
}

/** @param {{ query: URLSearchParams, subscriptions: string[], restart: () => void }} props */
function Filters({ query, subscriptions, restart }) {
  const submit = withFields((fields) => {
    const values = FIELDS.map((field) => {
      const text = String(fields.get(field));
      // Spaces are part of a key, a value or a subscription's name.
      return [field, field === "property" ? text.trim() : text];
    });
    if (values.every(([field, value]) => value === (query.get(field) ?? ""))) restart();
    else amend(Object.fromEntries(values));
  });
  /** @param {string} name @param {string} label @param {object} [attributes] */
  const field = (name, label, attributes) =>
    html`<label>${label}<input name=${name} defaultValue=${query.get(name) ?? ""} ...${attributes} /></label>`;
  const sources = [
    ["", "Newest first"],
    ["oldest", "Oldest first"],
    ...subscriptions.map((name) => [`of:${name}`, `Backlog of ${name}`]),
  ];
  return html`
    <form class="filters" onSubmit=${submit}>
      <label>Source
        <select name="source">
          ${sources.map(([value, label]) => html`<option value=${value} defaultSelected=${value === query.get("source")}>${label}</option>`)}
        </select>
      </label>
      ${field("key", "Key")}${field("property", "Property", { placeholder: "name=value" })}${field("text", "Value contains")}
      ${field("from", "From", { type: "datetime-local", step: 1 })}${field("until", "Until", { type: "datetime-local", step: 1 })}
      <button class="primary">Search</button>
    </form>`;
}

/** The metadata, properties and value of a message. @param {{ row: MessageRow }} props */
export function MessageFields({ row: { partition, publishTime, producer, message, schema, text, note } }) {
  const details = [
    ["Partition", partition?.toString()],
    ["Published", moment(publishTime)],
    ["Producer", producer],
    ["Event time", message?.eventTime && moment(message.eventTime)],
    ["Key", message?.key],
    ["Size", message && size(message.size)],
    ["Schema", schema && `${schema.type}, version ${schema.version}`],
  ].filter(([, value]) => value);
  const list = (/** @type {unknown[][]} */ pairs) =>
    html`<dl>${pairs.map(([name, value]) => html`<dt>${name}</dt><dd>${value}</dd>`)}</dl>`;
  const properties = Object.entries(message?.properties ?? {});
  return html`
    ${list(details)}
    ${properties.length > 0 && html`<h3>Properties</h3>${list(properties)}`}
    ${note && html`<${Notice} tone="idle">${note}<//>`}
    ${text && html`<pre tabindex="0" aria-label="Value">${indented(text)}</pre>`}`;
}

/** @param {{ row: MessageRow, subscriptions: string[], onSeek: (name: string) => void, onClose: () => void }} props */
function Details({ row, subscriptions, onSeek, onClose }) {
  return html`
    <${Dialog} title="Message ${row.id}" onClose=${onClose}>
      <${MessageFields} row=${row} />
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

/** @param {{ rows: MessageRow[] }} props */
export function ExportMessages({ rows }) {
  /** @param {MessageRow} row */
  const line = ({ id, partition, publishTime, producer, message, text }) => [
    id,
    iso(publishTime),
    producer,
    message?.key,
    JSON.stringify(message?.properties),
    text,
    partition,
  ];
  const header = ["id", "published", "producer", "key", "properties", "value", "partition"];
  return html`<${Export} name="messages" rows=${() => [header, ...rows.map(line)]} />`;
}

/** `subscriptions` are those that can seek to a message. @param {{ rows: MessageRow[], parts: string[], subscriptions: string[], empty: string }} props */
export function MessageTable({ rows, parts, subscriptions, empty }) {
  const { dialog, open } = useDialog();
  /** @param {MessageRow} row */
  const showDetails = (row) => {
    const onSeek = (/** @type {string} */ name) =>
      open(Seek, { topic: parts[row.partition ?? 0], isWhole: true, name, id: row.id });
    open(Details, { row, subscriptions, onSeek });
  };
  /** @type {Column<MessageRow>[]} */
  const columns = [
    {
      title: "Message ID",
      cell: (row) =>
        html`<button class="link" aria-label="Message ${row.id}" onClick=${() => showDetails(row)}>${row.id}</button>`,
    },
    ...(parts.length > 1
      ? [{ title: "Partition", kind: "number extra", cell: (/** @type {MessageRow} */ row) => row.partition }]
      : []),
    { title: "Published", kind: "extra", cell: (row) => moment(row.publishTime) },
    { title: "Key", kind: "name extra", cell: (row) => row.message?.key },
    {
      title: "Value",
      kind: "value",
      cell: (row) => row.text.slice(0, PREVIEW_MAX) || html`<span class="dim">${row.note}</span>`,
    },
    { title: "Size", kind: "number extra", cell: (row) => row.message && size(row.message.size) },
  ];
  return html`<${Table} columns=${columns} rows=${rows} empty=${empty} />${dialog}`;
}

/** @param {TabProps} props */
export function Messages(props) {
  const { parts, stats, query } = props;
  const { scan, isBusy, error, more, restart } = useScan(parts, query);
  const subscriptions = Object.keys(stats.subscriptions).filter((name) => stats.subscriptions[name].isDurable);
  const rows = scan?.rows ?? [];
  const scanned = counted(scan?.scanned ?? 0, "entry", "entries");
  const summary = `${counted(rows.length, "message")} in ${scanned}${parts.length > 1 ? ` of ${count(parts.length)} partitions` : ""}`;
  const noMatch = scan?.hasMore
    ? `No match in the first ${scanned}. Load more to continue the search.`
    : "No messages found.";
  return html`
    <${Filters} key=${String(query)} query=${query} subscriptions=${subscriptions} restart=${restart} />
    ${error && html`<${Notice} tone="bad">${error}<//>`}
    <${MessageTable} key="table ${query}" rows=${rows} parts=${parts} subscriptions=${subscriptions}
      empty=${isBusy || !scan ? "Loading…" : error ? "" : noMatch} />
    <footer>
      <span class="dim" role="status">${isBusy ? "Loading…" : `${summary}${scan?.hasMore ? "; there are more" : ""}.`}</span>
      ${rows.some((row) => originOf(row.message)) && html`<${RedriveButton} ...${props} />`}
      <${ExportMessages} rows=${rows} />
      <button disabled=${isBusy || !scan?.hasMore} onClick=${() => scan && more(scan)}>Load more</button>
    </footer>`;
}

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
import { Scan, serviceOf } from "../lib/scan.js";
import { Notice } from "../parts/bits.js";
import { Dialog, close, useDialog } from "../parts/dialog.js";
import { Export, Table } from "../parts/table.js";
import { publishes } from "./publish.js";
import { RedriveButton } from "./redrive.js";
import { Seek } from "./subscriptions.js";

const FIELDS = ["source", "key", "property", "text", "from", "until", "offset"];
const PREVIEW_MAX = 300;
/** The partitions whose scanned offsets are listed. */
const LISTED_MAX = 12;

/** What the key is called in the protocol of these messages. @param {MessageRow[]} rows */
function keyTitle(rows) {
  const [service, ...others] = new Set(rows.map(serviceOf));
  return others.length || !service ? "Key" : service === "mqtt" ? "Topic name" : "Routing key";
}

/** @param {MessageRow} row */
const keyText = (row) => row.key?.text ?? row.message?.key;

/** @param {string[]} parts @param {URLSearchParams} query */
function useScan(parts, query) {
  const [source, key, property, text, from, until, offset] = FIELDS.map((field) => query.get(field) ?? "");
  const [state, setState] = useState(/** @type {{ scan?: Scan, isBusy?: boolean, error?: string }} */ ({}));
  const [round, setRound] = useState(0);
  /** @param {Scan} scan */
  const more = async (scan) => {
    setState({ scan, isBusy: true });
    const redraw = () => setState((old) => ({ ...old }));
    const error = await scan.more(redraw).then(() => undefined, reasonOf);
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
      offset: /^\d{1,15}$/.test(offset) ? Number(offset) : undefined,
      ...times,
    });
    more(scan);
    return () => scan.stop();
  }, [parts[0], parts.length, source, key, property, text, from, until, offset, round]);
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
    <form class="filters search" onSubmit=${submit}>
      <label>Source
        <select name="source">
          ${sources.map(([value, label]) => html`<option value=${value} defaultSelected=${value === query.get("source")}>${label}</option>`)}
        </select>
      </label>
      ${field("offset", "Start at offset", { type: "number", min: 0, max: 1e15 - 1 })}
      ${field("from", "From", { type: "datetime-local", step: 1 })}${field("until", "Until", { type: "datetime-local", step: 1 })}
      ${field("key", "Key", { placeholder: "Key, topic name or routing key" })}
      ${field("property", "Property", { placeholder: "name=value" })}${field("text", "Key or value contains")}
      <button class="primary">Search</button>
    </form>`;
}

/** The metadata, properties and value of a message. @param {{ row: MessageRow }} props */
export function MessageFields({ row }) {
  const { partition, offset, publishTime, producer, isKafka, message, schema, format, key, text, note } = row;
  const details = [
    ["Partition", partition?.toString()],
    ["Offset", offset?.toString()],
    [isKafka ? "Timestamp" : "Published", moment(publishTime)],
    ["Producer", producer],
    ["Event time", !isKafka && message?.eventTime && moment(message.eventTime)],
    [keyTitle([row]), keyText(row)],
    ["Key schema", key?.format ?? key?.note],
    ["Size", message && size(message.size)],
    ["Schema", format ?? (schema && `${schema.type}, version ${schema.version}`)],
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
  const line = (row) => {
    const { id, partition, offset, publishTime, producer, message, text } = row;
    return [id, iso(publishTime), producer, keyText(row), JSON.stringify(message?.properties), text, partition, offset];
  };
  const header = ["id", "published", "producer", "key", "properties", "value", "partition", "offset"];
  return html`<${Export} name="messages" rows=${() => [header, ...rows.map(line)]} />`;
}

/** `subscriptions` are those that can seek to a message. @param {{ rows: MessageRow[], parts: string[], subscriptions: string[], empty: string }} props */
export function MessageTable({ rows, parts, subscriptions, empty }) {
  const { dialog, open } = useDialog();
  const only = Number(/-partition-(\d+)$/.exec(parts[0])?.[1] ?? 0);
  /** Kafka has a partition also where the topic has none. @param {MessageRow} row */
  const partitionOf = (row) => row.partition ?? (row.isKafka ? only : undefined);
  /** @param {MessageRow} row */
  const showDetails = (row) => {
    const onSeek = (/** @type {string} */ name) =>
      open(Seek, { topic: parts[row.partition ?? 0], isWhole: true, name, id: row.id });
    open(Details, { row: { ...row, partition: partitionOf(row) }, subscriptions, onSeek });
  };
  /** @type {Column<MessageRow>[]} */
  const columns = [
    {
      title: "Message ID",
      cell: (row) =>
        html`<button class="link" aria-label="Message ${row.id}" onClick=${() => showDetails(row)}>${row.id}</button>`,
    },
    ...(parts.length > 1 || rows.some((row) => row.isKafka)
      ? [{ title: "Partition", kind: "number extra", cell: partitionOf }]
      : []),
    ...(rows.some((row) => row.offset !== undefined)
      ? [{ title: "Offset", kind: "number", cell: (/** @type {MessageRow} */ row) => row.offset }]
      : []),
    { title: "Published", kind: "extra", cell: (row) => moment(row.publishTime) },
    { title: keyTitle(rows), kind: "name extra", cell: (row) => keyText(row)?.slice(0, PREVIEW_MAX) },
    {
      title: "Value",
      kind: "value",
      cell: (row) =>
        row.note
          ? html`<span class="dim" title=${row.note}>${row.text.slice(0, PREVIEW_MAX) || row.note}</span>`
          : row.text.slice(0, PREVIEW_MAX),
    },
    { title: "Size", kind: "number extra", cell: (row) => row.message && size(row.message.size) },
  ];
  return html`<${Table} columns=${columns} rows=${rows} empty=${empty} />${dialog}`;
}

/** What a scan has covered, and what it has not. @param {{ scan: Scan }} props */
function Coverage({ scan: { cursors, times, undecoded, filter } }) {
  const ranges = cursors.flatMap(({ offsets }, at) =>
    offsets ? `${offsets.join("–")}${cursors.length > 1 ? ` of partition ${at}` : ""}` : [],
  );
  const others = ranges.length > LISTED_MAX ? ` and ${counted(ranges.length - LISTED_MAX, "more partition")}` : "";
  const sentences = [
    times &&
      `Scanned from ${moment(times[0])} to ${moment(times[1])}, offsets ${ranges.slice(0, LISTED_MAX).join(", ")}${others}.`,
    filter.text && undecoded > 0 && `${counted(undecoded, "value")} could not be decoded for the search.`,
    cursors.some((cursor) => cursor.isCompacted) && "Compacted messages are not scanned: use Key lookup to read them.",
  ].filter(Boolean);
  return sentences.length > 0 && html`<p class="coverage dim">${sentences.join(" ")}</p>`;
}

/** @param {TabProps} props */
export function Messages(props) {
  const { parts, stats, query } = props;
  const { scan, isBusy, error, more, restart } = useScan(parts, query);
  const subscriptions = Object.keys(stats.subscriptions).filter((name) => stats.subscriptions[name].isDurable);
  const rows = scan?.rows ?? [];
  const scanned = counted(scan?.scanned ?? 0, "message");
  const summary = `${count(rows.length)} found in ${scanned}${parts.length > 1 ? ` of ${count(parts.length)} partitions` : ""}`;
  const noMatch = scan?.hasMore ? `No match in ${scanned}. Load more to continue the search.` : "No messages found.";
  return html`
    <${Filters} key=${String(query)} query=${query} subscriptions=${subscriptions} restart=${restart} />
    ${error && html`<${Notice} tone="bad">${error}<//>`}
    <${MessageTable} key="table ${query}" rows=${rows} parts=${parts} subscriptions=${subscriptions}
      empty=${isBusy || !scan ? "Loading…" : error ? "" : noMatch} />
    ${scan && html`<${Coverage} scan=${scan} />`}
    <footer>
      <span class="dim" role="status">${isBusy || !scan ? `Scanning: ${summary}…` : `${summary}${scan.hasMore ? "; there are more" : ""}.`}</span>
      ${rows.some((row) => originOf(row.message)) && html`<${RedriveButton} ...${props} />`}
      <${ExportMessages} rows=${rows} />
      <button disabled=${!isBusy} onClick=${() => scan?.stop()}>Stop</button>
      <button disabled=${isBusy || !scan?.hasMore} onClick=${() => scan && more(scan)}>Load more</button>
    </footer>`;
}

// The schema of a topic: its versions, uploading a new one, and deletion.
/** @import { Schema, TabProps } from "../lib/types.js" */
import { useState } from "preact/hooks";
import { request } from "../lib/api.js";
import { PRIMITIVE_TYPES, indented, textOfFile } from "../lib/decode.js";
import { counted, moment } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { splitTopic, wholeTopic } from "../lib/names.js";
import { schemaPath, schemasOf } from "../lib/scan.js";
import { LoadStatus } from "../parts/bits.js";
import { Confirm, Field, FormDialog, VERBATIM, useDialog } from "../parts/dialog.js";

/** The types that have a definition. */
const STRUCTURED = ["AVRO", "JSON", "PROTOBUF", "PROTOBUF_NATIVE", "KEY_VALUE"];
const EXAMPLE = '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';

/** @typedef {{ topic: string, versions: Schema[], onClose: () => void }} ActionProps */

/** @param {ActionProps} props */
function Upload({ topic, versions, onClose }) {
  const latest = versions.at(-1);
  const [type, setType] = useState(latest?.type ?? "AVRO");
  const [definition, setDefinition] = useState(indented(latest?.data ?? ""));
  const hasDefinition = STRUCTURED.includes(type);
  /** @param {Event} event */
  const readFile = async (event) => {
    const file = /** @type {HTMLInputElement} */ (event.currentTarget).files?.[0];
    if (file) setDefinition(textOfFile(new Uint8Array(await file.arrayBuffer())));
  };
  const run = async () => {
    // Indenting a definition for the editor must not make it a new version.
    const schema = latest && definition === indented(latest.data) ? latest.data : definition;
    const body = {
      type,
      schema: hasDefinition ? schema : type === latest?.type ? latest.data : "",
      properties: type === latest?.type ? latest.properties : {},
    };
    const { version } = (await request(`${schemaPath(topic)}/schema`, { method: "POST", body })).version;
    return versions.some((one) => one.version === version)
      ? `This schema is already registered as version ${version}.`
      : `Registered version ${version}.`;
  };
  const types = new Set([...STRUCTURED, "STRING", ...PRIMITIVE_TYPES, type]);
  return html`
    <${FormDialog} title="Upload schema" verb="Upload" run=${run} onClose=${onClose}>
      <${Field} label="Type">
        <select value=${type} onChange=${withValue(setType)}>${[...types].map((one) => html`<option value=${one}>${one}</option>`)}</select>
      <//>
      ${
        hasDefinition &&
        html`
        <${Field} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${EXAMPLE} ...${VERBATIM} value=${definition} onInput=${withValue(setDefinition)} />
        <//>
        <${Field} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${readFile} /><//>`
      }
    <//>`;
}

/** @param {ActionProps} props */
function Delete({ topic, versions, onClose }) {
  const run = async () => void (await request(`${schemaPath(topic)}/schema`, { method: "DELETE" }));
  return html`
    <${Confirm} title="Delete schema" verb="Delete" name=${splitTopic(wholeTopic(topic))?.local} run=${run} onClose=${onClose}>
      <p>This deletes ${counted(versions.length, "version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`;
}

/** @param {TabProps} props */
export function SchemaTab({ topic }) {
  const loaded = useLoad(() => schemasOf(topic), [topic], SLOW_POLL_MS);
  const [chosen, choose] = useState("");
  const { dialog, open } = useDialog(() => (choose(""), loaded.reload()));
  const versions = loaded.data ?? [];
  const shown = versions.find((one) => String(one.version) === chosen) ?? versions.at(-1);
  const details = shown && [
    ["Type", shown.type],
    ["Registered", moment(shown.timestamp ?? 0)],
    ...Object.entries(shown.properties ?? {}),
  ];
  const option = (/** @type {Schema} */ one) =>
    html`<option value=${one.version}>Version ${one.version}${one === versions.at(-1) ? " (latest)" : ""}</option>`;
  return html`
    <${LoadStatus} of=${loaded} />
    ${
      loaded.data &&
      html`
      <header>
        <div>${shown && html`<select aria-label="Version" value=${shown.version} onChange=${withValue(choose)}>${versions.toReversed().map(option)}</select>`}</div>
        <div class="tools">
          ${shown && html`<button onClick=${() => open(Delete, { topic, versions })}>Delete schema…</button>`}
          <button onClick=${() => open(Upload, { topic, versions })}>Upload schema…</button>
        </div>
      </header>
      ${details ? html`<dl>${details.map(([name, value]) => html`<dt>${name}</dt><dd>${value}</dd>`)}</dl>` : html`<p class="empty">This topic has no schema.</p>`}
      ${shown && STRUCTURED.includes(shown.type) && html`<pre tabindex="0" aria-label="Schema definition">${indented(shown.data)}</pre>`}`
    }
    ${dialog}`;
}

// The dialog that publishes a message.
/** @import { Schema, TabProps } from "../lib/types.js" */
import { useState } from "preact/hooks";
import { ApiError, request } from "../lib/api.js";
import { base64Of, canEncode, encode, template } from "../lib/encode.js";
import { html, withValue } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { splitTopic, topicPath } from "../lib/names.js";
import { schemasOf } from "../lib/scan.js";
import { DURATION, parseQuantity } from "../lib/units.js";
import { Notice, LoadStatus } from "../parts/bits.js";
import { Field, FormDialog, VERBATIM, useDialog } from "../parts/dialog.js";

/** Dispatches "published" after each message, so that the message list can refresh. */
export const publishes = new EventTarget();

/** The schema types that the HTTP API can declare. With any other, the message only carries the schema's version. */
const DECLARABLE = ["STRING", "JSON"];

/** @param {Schema | undefined} schema @returns {[string, string][]} */
function formatsOf(schema) {
  if (!schema)
    return [
      ["text", "Text"],
      ["json", "JSON"],
      ["base64", "Binary (Base64)"],
    ];
  const name = `${schema.type} schema, version ${schema.version}`;
  /** @type {[string, string]} */
  const encoded = ["base64", `Already encoded (Base64) for the ${name}`];
  return canEncode(schema) ? [["schema", name], encoded] : [encoded];
}

/** One `name=value` per line. @param {string} text */
function parseProperties(text) {
  const lines = text.split(/\r?\n/).filter((line) => line.trim());
  const pairs = lines.map((line) => {
    const [name, ...value] = line.split("=");
    if (!name.trim() || !value.length) throw new Error(`The property “${line}” is not written as name=value.`);
    return [name.trim(), value.join("=").trim()];
  });
  return Object.fromEntries(pairs);
}

/** Returns the message id. @param {string} topic @param {Schema | undefined} schema @param {object} message @returns {Promise<string>} */
async function publish(topic, schema, message) {
  const declares = schema && DECLARABLE.includes(schema.type);
  // Base64 is the only form in which every definition arrives unchanged; a changed one would become a new version.
  const definition = base64Of(new TextEncoder().encode(schema?.data));
  const valueSchema = declares ? { type: schema.type, schema: definition, properties: schema.properties } : undefined;
  const body = { valueSchema, schemaVersion: schema?.version, messages: [message] };
  const response = await request(`topics/${topicPath(topic)}`, { method: "POST", body }).catch((error) => {
    if (!(error instanceof ApiError && schema && !declares && error.kind === "schemaRequired")) throw error;
    throw new Error(
      `This topic enforces its schema, and the HTTP API cannot declare one of type ${schema.type}. Use a Pulsar client. The server said: ${error.message}`,
    );
  });
  const [{ errorCode, errorMsg, messageId }] = response.messagePublishResults;
  if (errorCode) throw new Error(errorMsg);
  return messageId;
}

/** @param {{ topic: string, onClose: () => void }} props */
function Publish({ topic, onClose }) {
  const schemas = useLoad(() => schemasOf(topic), [topic]);
  const latest = schemas.data?.at(-1);
  const schema = latest && !["NONE", "BYTES"].includes(latest.type) ? latest : undefined;
  const formats = formatsOf(schema);
  const [chosen, choose] = useState("");
  const [format] = formats.find(([one]) => one === chosen) ?? formats[0];
  const [typed, setTyped] = useState(/** @type {string | undefined} */ (undefined));
  const value = typed ?? (schema && format === "schema" ? template(schema) : "");
  const isPersistent = topic.startsWith("persistent:");
  /** @param {FormData} fields */
  const run = async (fields) => {
    const [key, properties, delay] = ["key", "properties", "delay"].map((name) => String(fields.get(name) ?? ""));
    const id = await publish(topic, schema, {
      ...encode(value, format, schema),
      key: key || undefined,
      properties: parseProperties(properties),
      deliverAfterMs: (delay.trim() && parseQuantity(delay, DURATION)) || undefined,
    });
    publishes.dispatchEvent(new Event("published"));
    if (!isPersistent) return "Published. A non-persistent topic assigns no message ID.";
    const partition = Number(id.split(":")[2]);
    return html`Published as <code>${id}</code>${partition >= 0 && ` to partition ${partition}`}.`;
  };
  return html`
    <${FormDialog} title="Publish to ${splitTopic(topic)?.local}" verb="Publish" repeats isReady=${Boolean(schemas.data)} run=${run} onClose=${onClose}>
      ${schemas.error && html`<${LoadStatus} of=${schemas} />`}
      <${Field} label="Format">
        <select value=${format} onChange=${withValue(choose)}>${formats.map(([one, label]) => html`<option value=${one}>${label}</option>`)}</select>
      <//>
      ${schema && !canEncode(schema) && html`<${Notice} tone="idle">The console cannot encode values of this ${schema.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${Field} label="Value" hint=${format === "schema" && schema?.type === "AVRO" && "Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${VERBATIM} value=${value} onInput=${withValue(setTyped)} />
      <//>
      <div class="pair">
        <${Field} label="Key" hint="Optional. It selects the partition."><input name="key" ...${VERBATIM} /><//>
        ${isPersistent && html`<${Field} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${VERBATIM} /><//>`}
      </div>
      <${Field} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${VERBATIM} /><//>
    <//>`;
}

/** @param {TabProps} props */
export function PublishButton({ topic, reload }) {
  const { dialog, open } = useDialog(reload);
  return html`<button class="primary" onClick=${() => open(Publish, { topic })}>Publish…</button>${dialog}`;
}

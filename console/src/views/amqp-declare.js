// Dialogs that declare an AMQP queue, exchange or binding. All are durable.
/** @import { Service } from "../lib/services.js" */
import { html } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { callService, parseArguments } from "../lib/services.js";
import { Field, FormDialog, VERBATIM } from "../parts/dialog.js";

const QUEUE_TYPES = ["classic", "quorum", "stream"];
const EXCHANGE_TYPES = ["direct", "topic", "fanout", "headers", "x-consistent-hash"];

/** @typedef {{ service: Service, onClose: () => void }} DeclareProps */

/** @param {string} label @param {string} name @param {string[]} options */
const choice = (label, name, options) =>
  html`<${Field} label=${label}><select name=${name}>${options.map((one) => html`<option>${one}</option>`)}</select><//>`;

/** @param {string} example */
const argumentsField = (example) => html`
  <${Field} label="Arguments" hint="One name=value per line, such as ${example}. Quote a number to send it as text.">
    <textarea name="arguments" rows="2" ...${VERBATIM} />
  <//>`;

/** @param {FormData} fields */
const argumentsIn = (fields) => parseArguments(String(fields.get("arguments")));

/** @param {FormData} fields @param {string} [key] */
function nameIn(fields, key = "name") {
  const name = String(fields.get(key)).trim();
  if (!name) throw new Error("A name cannot be empty.");
  return name;
}

/** @param {DeclareProps} props */
export function DeclareQueue({ service, onClose }) {
  /** @param {FormData} fields */
  const run = async (fields) => {
    const type = fields.get("type");
    const body = { arguments: { ...(type !== "classic" && { "x-queue-type": type }), ...argumentsIn(fields) } };
    await callService(service, ["queues", nameIn(fields)], {}, "PUT", body);
  };
  return html`
    <${FormDialog} title="Declare queue" verb="Declare" run=${run} onClose=${onClose}>
      <div class="pair">
        <${Field} label="Name"><input name="name" required autofocus ...${VERBATIM} /><//>
        ${choice("Type", "type", QUEUE_TYPES)}
      </div>
      ${argumentsField("x-message-ttl=60000")}
      <p class="dim">The queue is durable. A client that declares it again must pass the same arguments.</p>
    <//>`;
}

/** @param {DeclareProps} props */
export function DeclareExchange({ service, onClose }) {
  /** @param {FormData} fields */
  const run = async (fields) => {
    const body = { type: fields.get("type"), arguments: argumentsIn(fields) };
    await callService(service, ["exchanges", nameIn(fields)], {}, "PUT", body);
  };
  return html`
    <${FormDialog} title="Declare exchange" verb="Declare" run=${run} onClose=${onClose}>
      <div class="pair">
        <${Field} label="Name"><input name="name" required autofocus ...${VERBATIM} /><//>
        ${choice("Type", "type", EXCHANGE_TYPES)}
      </div>
      ${argumentsField("alternate-exchange=unrouted")}
    <//>`;
}

/** `queue` presets the destination. @param {DeclareProps & { queue?: string }} props */
export function Bind({ service, queue, onClose }) {
  // Only suggestions: any name can be typed.
  const names = useLoad(
    () => Promise.all(["exchanges", "queues"].map((list) => callService(service, [list]))),
    [service],
  );
  const suggestions = (/** @type {number} */ at) =>
    names.data?.[at].items.map((/** @type {{ name: string }} */ one) => html`<option value=${one.name} />`);
  /** @param {FormData} fields */
  const run = async (fields) => {
    const body = {
      source: nameIn(fields, "source"),
      destination: queue ?? nameIn(fields, "destination"),
      destinationType: fields.get("destinationType") ?? "queue",
      routingKey: fields.get("routingKey"),
      arguments: argumentsIn(fields),
    };
    await callService(service, ["bindings"], {}, "POST", body);
  };
  return html`
    <${FormDialog} title=${queue ? `Bind ${queue}` : "Add binding"} verb="Bind" run=${run} onClose=${onClose}>
      <div class="pair">
        <${Field} label="From exchange"><input name="source" list="exchanges" required autofocus ...${VERBATIM} /><//>
        <${Field} label="Routing key"><input name="routingKey" ...${VERBATIM} /><//>
      </div>
      ${
        !queue &&
        html`<div class="pair">
        ${choice("To a", "destinationType", ["queue", "exchange"])}
        <${Field} label="Destination"><input name="destination" list="queues" required ...${VERBATIM} /><//>
      </div>`
      }
      ${argumentsField("x-match=all")}
      <datalist id="exchanges">${suggestions(0)}</datalist><datalist id="queues">${suggestions(1)}</datalist>
    <//>`;
}

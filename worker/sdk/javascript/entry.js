// The component's export, which calls the handlers of main.js. The top level of both files runs at build time.

/** @import { Context, Handler, Message, Value, Window } from "./types.js" */
import * as host from "meridian:function/context@1.0.0";
import * as state from "meridian:function/state@1.0.0";
import * as main from "../main.js";

/** @type {{ process?: Handler, processWindow?: Handler<Window> }} */
const handlers = main;
if (!handlers.process && !handlers.processWindow) {
  throw new Error("main.js must export process(message, context) or processWindow(window, context)");
}

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true });

/** @param {Value} value */
function payload(value) {
  if (typeof value === "string") return { tag: "binary", val: encoder.encode(value) };
  if (value instanceof Uint8Array) return { tag: "binary", val: value };
  throw new TypeError("a value must be a string or a Uint8Array; encode it, for example with JSON.stringify");
}

/**
 * The bindings run in another realm, whose arrays fail `instanceof Uint8Array`.
 * @param {Uint8Array} [bytes]
 */
const localBytes = (bytes) => bytes && new Uint8Array(bytes);

/** @type {Context["info"] | undefined} */
let info;

/** @type {Context} */
const context = {
  publish(output) {
    if (typeof output === "string" || output instanceof Uint8Array) output = { value: output };
    host.publish({
      eventTime: BigInt(output.eventTime ?? 0),
      deliverAt: BigInt(output.deliverAt ?? 0),
      topic: output.topic,
      key: output.key,
      value: output.value === null ? undefined : payload(output.value),
      properties: Object.entries(output.properties ?? {}),
    });
  },
  log: host.log,
  metric: host.metric,
  get info() {
    return (info ??= JSON.parse(host.info()));
  },
  config: (name) => (Object.hasOwn(context.info.userConfig, name) ? context.info.userConfig[name] : undefined),
  secret: host.secret,
  schema(message) {
    const schema = host.schemaOf(message.index);
    return schema && { type: schema.kind, definition: schema.definition };
  },
  ack: host.ack,
  get: (key) => localBytes(state.get(key)),
  put: (key, value) => state.put(key, payload(value)),
  delete: state.remove,
  increment: (key, amount = 1) =>
    Number(amount < 0 ? state.decrement(key, BigInt(-amount)) : state.increment(key, BigInt(amount))),
  counter: (key) => Number(state.counter(key)),
};

/**
 * @typedef {Pick<Message, "id" | "topic" | "key"> &
 *   { publishTime: bigint, eventTime: bigint, value?: Uint8Array, properties: [string, string][] }} RawMessage
 */

/**
 * @param {RawMessage[]} inputs
 * @param {{ start: bigint, end: bigint }} [window]
 */
export async function process(inputs, window) {
  const messages = inputs.map((raw, index) => ({
    ...raw,
    publishTime: Number(raw.publishTime),
    eventTime: Number(raw.eventTime),
    value: localBytes(raw.value) ?? null,
    properties: Object.fromEntries(raw.properties),
    index,
    text: () => (raw.value?.length ? decoder.decode(raw.value) : ""),
  }));
  /** @param {Awaited<ReturnType<Handler>>} output */
  const publish = (output) => {
    if (output !== undefined && output !== null) context.publish(output);
  };
  try {
    if (handlers.processWindow && (window || !handlers.process)) {
      const [start, end] = [Number(window?.start ?? 0), Number(window?.end ?? 0)];
      publish(await handlers.processWindow({ start, end, messages }, context));
    } else {
      for (const message of messages) publish(await handlers.process?.(message, context));
    }
  } catch (error) {
    // The bindings return a thrown string as the error, and trap on anything else.
    throw error instanceof Error ? `${error}\n${error.stack}`.trim() : String(error);
  }
}

// Live tail over a WebSocket reader. The reader's cursor is non-durable, and the server follows partitions between nodes.
/** @import { Schema } from "./types.js" */
/** @import { MessageRow } from "./scan.js" */
import { request, reasonOf } from "./api.js";
import { bytesOf, decode } from "./decode.js";
import { sessionStore } from "./kept.js";
import { topicPath } from "./names.js";
import { schemasOf } from "./scan.js";

export const BUFFER_MAX = 500;
/** Above these rates per second the tail disconnects briefly and skips ahead, so it never builds a backlog. */
const MESSAGES_PER_SECOND_MAX = 2_000;
const BYTES_PER_SECOND_MAX = 16 << 20;
const RECONNECT_MS = 1_000;
const SCHEMA_REFRESH_MS = 5_000;
/** 64 KiB in Base64, like the limit for browsing. */
const PAYLOAD_CHARS_MAX = 87_380;

/** Decodes a MessageIdData, whose fields are all varints. @param {string} base64 */
export function parseMessageId(base64) {
  const numbers = [0n];
  let shift = 0n;
  for (const byte of bytesOf(base64)) {
    numbers[numbers.length - 1] |= BigInt(byte & 0x7f) << shift;
    shift = byte < 0x80 ? 0n : shift + 7n;
    if (byte < 0x80) numbers.push(0n);
  }
  /** @param {number} field */
  const read = (field) => {
    const at = numbers.findIndex((tag, at) => at % 2 === 0 && tag === BigInt(field << 3));
    return at < 0 ? -1 : Number(BigInt.asIntN(64, numbers[at + 1]));
  };
  return { position: `${read(1)}:${read(2)}`, partition: read(3), index: read(4) };
}

/** A frame does not name its schema version, so the newest version that can decode it is used. @param {any} frame @param {Schema[]} schemas @returns {MessageRow} */
function rowOf(frame, schemas) {
  const { position, partition, index } = parseMessageId(frame.messageId);
  const id = index < 0 ? position : `${position}:${index}`;
  const row = { id, partition: partition < 0 ? undefined : partition, publishTime: Date.parse(frame.publishTime) };
  const obstacle =
    frame.error ?? (frame.encryptionContext ? "it is encrypted" : frame.chunk && "it is a chunk of a large message");
  if (obstacle) return { ...row, text: "", note: `The value cannot be shown: ${obstacle}.` };
  /** @type {string} */
  const payload = frame.payload ?? "";
  const size = (payload.length / 4) * 3 - payload.slice(-2).replace(/[^=]/g, "").length;
  const message = {
    key: frame.key ?? null,
    properties: frame.properties,
    eventTime: Date.parse(frame.eventTime) || null,
    size,
  };
  const value = { size, payload: payload.slice(0, PAYLOAD_CHARS_MAX) };
  for (const schema of payload.length > PAYLOAD_CHARS_MAX ? [] : schemas.toReversed()) {
    const decoded = decode(value, schema);
    if (!decoded.note) return { ...row, message, schema, ...decoded };
  }
  return { ...row, message, ...decode(value, schemas.at(-1)) };
}

export class Tail {
  /** The newest messages that match the filter, oldest first. @type {MessageRow[]} */
  rows = [];
  received = 0;
  isConnected = false;
  /** Why messages may be missing. */
  warning = "";
  /** Why the tail is not connected. */
  error = "";
  /** @type {(row: MessageRow) => boolean} */
  filter = () => true;
  /** @type {Schema[]} */
  #schemas = [];
  #schemasAt = 0;
  /** @type {WebSocket | undefined} */
  #socket;
  #timer = 0;
  #isStopped = false;
  /** Traffic in the current second. */
  #window = { start: 0, messages: 0, bytes: 0 };

  /** @param {string} topic */
  constructor(topic) {
    this.topic = topic;
  }

  async connect() {
    try {
      await this.#loadSchemas();
    } catch (error) {
      this.error = reasonOf(error);
      return this.#reconnect();
    }
    if (this.#isStopped) return;
    const url = new URL(
      `../ws/v2/reader/${topicPath(this.topic)}?messageId=latest&receiverQueueSize=100`,
      location.href,
    );
    url.protocol = url.protocol.replace("http", "ws");
    // Browsers cannot set headers on a WebSocket.
    if (sessionStore.get("token")) url.searchParams.set("token", sessionStore.get("token"));
    const socket = (this.#socket = new WebSocket(url));
    socket.onopen = () => ([this.isConnected, this.error] = [true, ""]);
    socket.onmessage = ({ data }) => this.#receive(data);
    socket.onclose = ({ reason }) => this.#onClose(reason);
  }

  stop() {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#disconnect();
  }

  async #loadSchemas() {
    this.#schemasAt = performance.now();
    this.#schemas = await schemasOf(this.topic);
  }

  #disconnect() {
    if (this.#socket) this.#socket.onopen = this.#socket.onmessage = this.#socket.onclose = null;
    this.#socket?.close();
  }

  #reconnect() {
    if (!this.#isStopped) this.#timer = setTimeout(() => this.connect(), this.error ? 3 * RECONNECT_MS : RECONNECT_MS);
  }

  /** @param {string} data */
  #receive(data) {
    const [frame, now] = [JSON.parse(data), performance.now()];
    const row = rowOf(frame, this.#schemas);
    this.received++;
    if (this.filter(row) && this.rows.push(row) > BUFFER_MAX) this.rows.shift();
    // A failed refresh keeps the known versions.
    if (now - this.#schemasAt > SCHEMA_REFRESH_MS) this.#loadSchemas().catch(() => {});
    if (now - this.#window.start > 1_000) this.#window = { start: now, messages: 0, bytes: 0 };
    this.#window.bytes += data.length;
    if (++this.#window.messages < MESSAGES_PER_SECOND_MAX && this.#window.bytes < BYTES_PER_SECOND_MAX) {
      return this.#socket?.send(JSON.stringify({ messageId: frame.messageId }));
    }
    this.warning = "Messages arrived faster than the console can show them, so some were skipped.";
    this.#disconnect();
    this.#reconnect();
  }

  /** @param {string} reason */
  async #onClose(reason) {
    const wasConnected = this.isConnected;
    this.isConnected = false;
    if (wasConnected) {
      this.warning = `The connection was interrupted${reason && ` (${reason})`}, so messages may be missing.`;
    } else {
      // Browsers hide why a handshake failed. The same read over HTTP returns the server's reason.
      const blocked = () =>
        "The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/.";
      this.error = await request(`topics/${topicPath(this.topic)}?from=latest&max=1&wait=1`).then(blocked, reasonOf);
    }
    this.#reconnect();
  }
}

// Live tail over a WebSocket reader. The reader's cursor is non-durable, and the server follows partitions between nodes.
/** @import { Schema } from "./types.js" */
/** @import { MessageRow } from "./scan.js" */
/** @import { Received } from "./frames.js" */
import { ApiError, request, reasonOf } from "./api.js";
import { Registry, hasSchemaId } from "./confluent.js";
import { openWebSocket } from "./credentials.js";
import { UNKNOWN_VERSION, parseFrame, rowOf } from "./frames.js";
import { Lag } from "./lag.js";
import { topicPath } from "./names.js";
import { readEntries, schemasOf } from "./scan.js";

export const BUFFER_MAX = 500;
/** Above this lag or these rates the tail disconnects briefly and skips ahead, so it never builds a backlog. */
const LAG_MS_MAX = 10_000;
const MESSAGES_PER_SECOND_MAX = 2_000;
const BYTES_PER_SECOND_MAX = 16 << 20;
const RECONNECT_MS = 1_000;
const SCHEMA_REFRESH_MS = 5_000;
/** Avro values are decoded in batches, at most this often. */
const DECODE_EVERY_MS = 500;
/** Limits for looking up the schema versions of one batch. */
const [LOOKUP_PARTITIONS_MAX, LOOKUP_ENTRIES_MAX] = [6, 200];

/** Avro can decode to wrong values with another version than the writer's. @param {Schema} schema */
const needsExactVersion = ({ type }) => type === "AVRO" || type === "KEY_VALUE";

export class Tail {
  /** The newest messages that match the filter, oldest first. @type {MessageRow[]} */
  rows = [];
  received = 0;
  isConnected = false;
  isDeleted = false;
  lag = new Lag();
  /** Why messages may be missing. */
  warning = "";
  /** Why the tail is not connected. */
  error = "";
  /** @type {(row: MessageRow) => boolean} */
  filter = () => true;
  /** @type {Schema[]} */
  #schemas = [];
  #schemasAt = 0;
  #registry;
  /** Set for the rest of a batch, so that its messages do not each wait for a time-out. */
  #registryError = "";
  /** @type {number | undefined} */
  #partitions;
  /** Messages that wait for a list of schema versions that is newer than they are. @type {Received[]} */
  #pending = [];
  #isDecoding = false;
  /** @type {WebSocket | undefined} */
  #socket;
  #timer = 0;
  #isStopped = false;
  /** Traffic in the current second. */
  #window = { start: 0, messages: 0, bytes: 0 };

  /** @param {string} topic */
  constructor(topic) {
    this.topic = topic;
    this.#registry = new Registry(topic);
  }

  async connect() {
    try {
      await this.#loadSchemas();
      await this.#checkTopic();
    } catch (error) {
      this.#fail(error);
      return this.#reconnect();
    }
    if (this.#isStopped) return;
    const url = new URL(
      `../ws/v2/reader/${topicPath(this.topic)}?messageId=latest&receiverQueueSize=100`,
      location.href,
    );
    url.protocol = url.protocol.replace("http", "ws");
    const socket = (this.#socket = openWebSocket(url));
    socket.onopen = () => ([this.isConnected, this.error] = [true, ""]);
    socket.onmessage = ({ data }) => this.#receive(data);
    socket.onclose = ({ reason }) => this.#onClose(reason);
  }

  stop() {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#disconnect();
  }

  /** A reader creates a missing topic, so this precedes every attempt to read. @throws if the topic does not exist */
  async #checkTopic() {
    const { partitions } = await request(`admin/v2/${topicPath(this.topic)}/partitions`);
    if (this.isDeleted || partitions !== (this.#partitions ?? partitions)) {
      this.warning = "The topic was recreated or repartitioned, so the tail has restarted. Messages may be missing.";
    }
    [this.#partitions, this.isDeleted] = [partitions, false];
  }

  /** @param {unknown} error */
  #fail(error) {
    const isMissing = error instanceof ApiError && error.status === 404;
    this.error = isMissing ? "The topic no longer exists. The tail restarts if it is created again." : reasonOf(error);
    if (isMissing) [this.isDeleted, this.warning] = [true, ""];
  }

  /** @param {MessageRow} row */
  #partOf({ partition }) {
    return this.#partitions ? `${this.topic}-partition-${partition}` : this.topic;
  }

  async #loadSchemas() {
    this.#schemasAt = performance.now();
    this.#schemas = await schemasOf(this.topic);
  }

  #disconnect() {
    if (this.#socket) this.#socket.onopen = this.#socket.onmessage = this.#socket.onclose = null;
    this.#socket?.close();
    [this.isConnected, this.lag] = [false, new Lag()];
  }

  #reconnect() {
    if (!this.#isStopped) this.#timer = setTimeout(() => this.connect(), this.error ? 3 * RECONNECT_MS : RECONNECT_MS);
  }

  /** @param {MessageRow} row */
  #add(row) {
    this.received++;
    if (this.filter(row) && this.rows.push(row) > BUFFER_MAX) this.rows.shift();
  }

  /** A producer can register a version at any time, so the versions are read after the messages have arrived. */
  async #decodePending() {
    this.#isDecoding = true;
    while (this.#pending.length && !this.#isStopped) {
      const batch = this.#pending.splice(0);
      const schemas = await this.#loadSchemas().then(
        () => this.#schemas,
        () => undefined,
      );
      const rows = /** @type {MessageRow[]} */ ([]);
      this.#registryError = "";
      for (const one of batch) rows.push(await this.#rowOf(one, schemas));
      const unknown = schemas ? batch.filter((_, at) => rows[at].note === UNKNOWN_VERSION) : [];
      const versions = await this.#storedVersions(unknown);
      batch.forEach((one, at) => {
        const schema = schemas?.find(({ version }) => version === versions.get(one));
        this.#add(schema ? { ...rowOf(one, [schema]), key: rows[at].key } : rows[at]);
      });
      await new Promise((resolve) => setTimeout(resolve, DECODE_EVERY_MS));
    }
    this.#isDecoding = false;
  }

  /** @param {Received} received @param {Schema[] | undefined} schemas @returns {Promise<MessageRow>} */
  async #rowOf(received, schemas) {
    const { row, value } = received;
    if (!value || !hasSchemaId(value)) return rowOf(received, schemas);
    if (this.#registryError) return { ...rowOf(received, []), note: this.#registryError };
    try {
      const [key, decoded] = [await this.#registry.key(value), await this.#registry.value(value, schemas?.at(-1))];
      return { ...(decoded ? { ...row, ...decoded } : rowOf(received, schemas)), key };
    } catch (error) {
      this.#registryError = `Cannot reach the schema registry: ${reasonOf(error)}`;
      return this.#rowOf(received, schemas);
    }
  }

  /** Reads the schema versions of the newest of these messages from the topic. @param {Received[]} messages */
  async #storedVersions(messages) {
    /** @type {Map<Received, number | null | undefined>} */
    const versions = new Map();
    /** @param {string} part */
    const lookUp = async (part) => {
      const own = messages.filter(({ row }) => this.#partOf(row) === part);
      const [ledger, entry] = own[own.length - 1].position.split(":").map(Number);
      const [firstLedger, firstEntry] = own[0].position.split(":").map(Number);
      const limit = Math.min(LOOKUP_ENTRIES_MAX, ledger === firstLedger ? entry + 1 - firstEntry : Infinity);
      const { entries } = await readEntries(part, null, `limit=${limit}&before=${ledger}:${entry + 1}`);
      for (const one of own) versions.set(one, entries.find(({ id }) => id === one.position)?.schemaVersion);
    };
    const parts = [...new Set(messages.map(({ row }) => this.#partOf(row)))];
    await Promise.allSettled(parts.slice(0, LOOKUP_PARTITIONS_MAX).map(lookUp));
    return versions;
  }

  /** @param {string} data */
  #receive(data) {
    const [frame, now] = [JSON.parse(data), performance.now()];
    const received = parseFrame(frame);
    if (this.#isDecoding || this.#schemas.some(needsExactVersion) || (received.value && hasSchemaId(received.value))) {
      this.#pending.push(received);
      if (!this.#isDecoding) this.#decodePending();
    } else {
      this.#add(rowOf(received, this.#schemas));
      // A failed refresh keeps the known versions.
      if (now - this.#schemasAt > SCHEMA_REFRESH_MS) this.#loadSchemas().catch(() => {});
    }
    this.lag.record(this.#partOf(received.row), received.position);
    if (now - this.#window.start > 1_000) this.#window = { start: now, messages: 0, bytes: 0 };
    this.#window.bytes += data.length;
    const isWithinRates =
      ++this.#window.messages < MESSAGES_PER_SECOND_MAX && this.#window.bytes < BYTES_PER_SECOND_MAX;
    if (isWithinRates && this.lag.ms < LAG_MS_MAX) {
      return this.#socket?.send(JSON.stringify({ messageId: frame.messageId }));
    }
    this.warning = "Messages arrived faster than the console can show them, so some were skipped.";
    this.#disconnect();
    this.#reconnect();
  }

  /** @param {string} reason */
  async #onClose(reason) {
    const wasConnected = this.isConnected;
    this.#disconnect();
    if (wasConnected) {
      this.warning = `The connection was interrupted${reason && ` (${reason})`}, so messages may be missing.`;
    } else {
      // Browsers hide why a handshake failed. The same read over HTTP returns the server's reason.
      try {
        await this.#checkTopic();
        await request(`topics/${topicPath(this.topic)}?from=latest&max=1&wait=1`);
        this.error =
          "The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/.";
      } catch (error) {
        this.#fail(error);
      }
    }
    this.#reconnect();
  }
}

// The SDK for Meridian functions. Export `process` or `processWindow` from main.js. Times are Unix milliseconds, or 0 if absent.

/** `partition` and `batchIndex` are -1 if they do not apply. */
export interface MessageId {
  ledger: bigint;
  entry: bigint;
  partition: number;
  batchIndex: number;
}

export interface Message {
  id: MessageId;
  publishTime: number;
  eventTime: number;
  topic: string;
  key?: string;
  value: Uint8Array | null;
  properties: Record<string, string>;
  /** The position in the invocation's messages. */
  index: number;
  /** The value as UTF-8; empty if it is null. */
  text(): string;
}

/** `start` and the exclusive `end` are times, or counts of messages. */
export interface Window {
  start: number;
  end: number;
  messages: Message[];
}

export type Value = string | Uint8Array;

/** A message to publish. Without a topic, it goes to the function's output topic. */
export interface Output {
  value: Value | null;
  topic?: string;
  key?: string;
  properties?: Record<string, string>;
  eventTime?: number;
  deliverAt?: number;
}

/** Access to the worker. A method throws if it would exceed a limit. */
export interface Context {
  /** Publishes a message if the invocation succeeds. */
  publish(output: Output | Value): void;
  log(level: "debug" | "info" | "warn" | "error", text: string): void;
  metric(name: string, value: number): void;
  /** The instance's identity and settings. */
  readonly info: { userConfig: Record<string, unknown>; [field: string]: unknown };
  /** A value of the user config, with its JSON type. */
  config(name: string): unknown;
  secret(name: string): string | undefined;
  /** The schema with which a message of this invocation was written. */
  schema(message: Message): { type: string; definition: string } | undefined;
  /** Acknowledges this or an earlier message. It has an effect only with the guarantee MANUAL. */
  ack(topic: string, id: MessageId): void;
  get(key: string): Uint8Array | undefined;
  put(key: string, value: Value): void;
  delete(key: string): void;
  /** Adds to a counter, by default 1, and returns its new value, which is exact up to 2^53. */
  increment(key: string, amount?: number): number;
  /** 0 for an unknown key. */
  counter(key: string): number;
}

type Result = Output | Value | null | void;

/** An exception discards the invocation's outputs and state changes. */
export type Handler<Input = Message> = (input: Input, context: Context) => Result | Promise<Result>;

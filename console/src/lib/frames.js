// Turns the frames of a WebSocket reader into rows. A frame does not name its schema version.
/** @import { Schema } from "./types.js" */
/** @import { MessageRow } from "./scan.js" */
import { bytesOf, decode } from "./decode.js";

export const UNKNOWN_VERSION =
  "Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.";
/** 64 KiB in Base64, like the limit for browsing. */
const PAYLOAD_CHARS_MAX = 87_380;

/** `row` is complete if there is no `value` to decode. @typedef {{ position: string, row: MessageRow, value?: { size: number, payload: string, key: string | null } }} Received */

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

/** @param {any} frame @returns {Received} */
export function parseFrame(frame) {
  const { position, partition, index } = parseMessageId(frame.messageId);
  const id = index < 0 ? position : `${position}:${index}`;
  const row = {
    id,
    partition: partition < 0 ? undefined : partition,
    publishTime: Date.parse(frame.publishTime),
    text: "",
  };
  const obstacle =
    frame.error ?? (frame.encryptionContext ? "it is encrypted" : frame.chunk && "it is a chunk of a large message");
  if (obstacle) return { position, row: { ...row, note: `The value cannot be shown: ${obstacle}.` } };
  /** @type {string} */
  const payload = frame.payload ?? "";
  const size = (payload.length / 4) * 3 - payload.slice(-2).replace(/[^=]/g, "").length;
  const message = {
    key: frame.key ?? null,
    properties: frame.properties,
    eventTime: Date.parse(frame.eventTime) || null,
    size,
  };
  return {
    position,
    row: { ...row, message },
    value: { size, key: message.key, payload: payload.slice(0, PAYLOAD_CHARS_MAX) },
  };
}

/**
 * Decodes the value if all versions that fit it agree.
 * @param {Received} received @param {Schema[] | undefined} schemas the versions that it may have, if they are known @returns {MessageRow}
 */
export function rowOf({ row, value }, schemas) {
  if (!value) return row;
  const results = (schemas ?? []).map((schema) => ({ schema, ...decode(value, schema) }));
  const fits = results.filter((result) => !result.note);
  if (!schemas || fits.some(({ text }) => text !== fits[0].text))
    return { ...row, ...decode(value), note: UNKNOWN_VERSION };
  if (fits.length > 1) return { ...row, text: fits[0].text };
  return { ...row, ...(fits[0] ?? decode(value, schemas.at(-1))) };
}

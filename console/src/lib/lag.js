// How far a reader is behind. Publish times come from the producers' clocks, so this compares positions instead: a message
// that arrives now, but was already stored some seconds ago, is at least that late.
import { request } from "./api.js";
import { topicPath } from "./names.js";
import { isBefore } from "./scan.js";

const PROBE_EVERY_MS = 1_000;
/** A reader that receives nothing for this long has caught up. */
const IDLE_MS = 3_000;

export class Lag {
  /** By partition: its last position at some time, until the reader reaches it. @type {Map<string, { position: string, at: number }>} */
  #marks = new Map();
  #nextProbeAt = 0;
  #receivedAt = 0;
  #ms = 0;

  /** A lower bound. */
  get ms() {
    return performance.now() - this.#receivedAt < IDLE_MS ? this.#ms : 0;
  }

  /** Records the arrival of a message. @param {string} part @param {string} position */
  record(part, position) {
    const [mark, now] = [this.#marks.get(part), performance.now()];
    this.#ms = this.ms;
    this.#receivedAt = now;
    if (mark && isBefore(position, mark.position)) {
      this.#ms = Math.max(this.#ms, now - mark.at);
      return;
    }
    if (mark) this.#ms = position === mark.position ? now - mark.at : 0;
    this.#marks.delete(part);
    if (now >= this.#nextProbeAt && !part.startsWith("non-persistent:")) this.#probe(part);
  }

  /** @param {string} part */
  async #probe(part) {
    this.#nextProbeAt = Infinity;
    const last = await request(`admin/v2/${topicPath(part)}/lastMessageId`).catch(() => null);
    if (last) this.#marks.set(part, { position: `${last.ledgerId}:${last.entryId}`, at: performance.now() });
    this.#nextProbeAt = performance.now() + PROBE_EVERY_MS;
  }
}

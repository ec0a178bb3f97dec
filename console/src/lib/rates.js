// Live rates: how much the counters of each node have grown from one snapshot to the next.
/** @import { Figures } from "./types.js" */

export const HISTORY_MS = 300_000;
/** Each rate, and the counter that it comes from. */
const COUNTERS = /** @type {const} */ ({
  rateIn: "messagesIn",
  rateOut: "messagesOut",
  throughputIn: "bytesIn",
  throughputOut: "bytesOut",
});
const RATES = /** @type {(keyof typeof COUNTERS)[]} */ (Object.keys(COUNTERS));

/** @typedef {Record<keyof typeof COUNTERS, number>} Rates */
/** @typedef {Rates & { at: number, backlog: number }} Sample */

/** The average of the last minute stands in at first, and when counters fell because topics left. @param {Figures} now @param {Figures} [before] */
function ratesOf(now, before) {
  const pairs = RATES.map((rate) => {
    const grown = before ? now.total[COUNTERS[rate]] - before.total[COUNTERS[rate]] : -1;
    const seconds = before ? (now.takenAt - before.takenAt) / 1_000 : 0;
    return [rate, grown >= 0 && seconds > 0 ? grown / seconds : now.total[rate]];
  });
  return /** @type {Rates} */ (Object.fromEntries(pairs));
}

export class History {
  /** @type {Sample[]} */
  samples = [];
  /** @type {Map<number, { figures: Figures, rates: Rates }>} */
  #last = new Map();

  /** @param {number} at @param {Map<number, Figures>} answers by node */
  add(at, answers) {
    const sample = { at, backlog: 0, rateIn: 0, rateOut: 0, throughputIn: 0, throughputOut: 0 };
    for (const [node, figures] of answers) {
      const last = this.#last.get(node);
      const rates = last?.figures.takenAt === figures.takenAt ? last.rates : ratesOf(figures, last?.figures);
      this.#last.set(node, { figures, rates });
      RATES.forEach((rate) => (sample[rate] += rates[rate]));
      sample.backlog += figures.total.backlog;
    }
    this.samples = [...this.samples.filter((old) => at - old.at <= HISTORY_MS), sample];
    return sample;
  }
}

// Live rates: the growth of each node's counters between two snapshots.

const HISTORY_MS = 300_000;
const HISTORIES_MAX = 20;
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
/** @typedef {{ takenAt: number, total: Rates & Record<(typeof COUNTERS)[keyof Rates] | "backlog", number> }} Reading */

/** Falls back to the one-minute average for the first sample, and when unloaded topics lowered the counters. @param {Reading} now @param {Reading} [before] */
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
  /** @type {Map<number, { reading: Reading, rates: Rates }>} */
  #last = new Map();

  /** @param {number} at @param {Map<number, Reading>} readings by node */
  add(at, readings) {
    const sample = { at, backlog: 0, rateIn: 0, rateOut: 0, throughputIn: 0, throughputOut: 0 };
    for (const [node, reading] of readings) {
      const last = this.#last.get(node);
      const rates = last?.reading.takenAt === reading.takenAt ? last.rates : ratesOf(reading, last?.reading);
      this.#last.set(node, { reading, rates });
      RATES.forEach((rate) => (sample[rate] += rates[rate]));
      sample.backlog += reading.total.backlog;
    }
    this.samples = [...this.samples.filter((old) => at - old.at <= HISTORY_MS), sample];
    return sample;
  }
}

/** Most recently used last. @type {Map<string, History>} */
const histories = new Map();

/** The history of a scope or topic, which is kept while other views are open. @param {string} name */
export function historyOf(name) {
  const history = histories.get(name) ?? new History();
  histories.delete(name);
  histories.set(name, history);
  for (const old of [...histories.keys()].slice(0, -HISTORIES_MAX)) histories.delete(old);
  return history;
}

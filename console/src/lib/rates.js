// Live rates: the growth of a topic's counters between two readings.

/** After a longer pause, the growth since the last reading is not a current rate. */
const READING_MS_MAX = 60_000;
/** Each rate, and the counter that it comes from. */
const COUNTERS = /** @type {const} */ ({
  rateIn: "messagesIn",
  rateOut: "messagesOut",
  throughputIn: "bytesIn",
  throughputOut: "bytesOut",
});
const RATES = /** @type {(keyof typeof COUNTERS)[]} */ (Object.keys(COUNTERS));

/** @typedef {Record<keyof typeof COUNTERS, number>} Rates */
/** @typedef {Rates & { backlog: number }} Sample */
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

/** @type {{ topic: string, reading: Reading } | undefined} */
let last;

/** @param {string} topic @param {Reading} reading @returns {Sample} */
export function liveSample(topic, reading) {
  const before =
    last?.topic === topic && reading.takenAt - last.reading.takenAt < READING_MS_MAX ? last.reading : undefined;
  last = { topic, reading };
  return { ...ratesOf(reading, before), backlog: reading.total.backlog };
}

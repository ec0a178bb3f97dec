// Numbers and times as people read them.

const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const FINE = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const SHORT = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

/** @param {number} value */
export const count = (value) => WHOLE.format(value);

/** @param {number} value @param {string} one @param {string} [many] */
export const counted = (value, one, many = `${one}s`) => `${count(value)} ${value === 1 ? one : many}`;

/** @param {number} value */
export const rate = (value) => (value < 100 ? FINE : value < 100_000 ? WHOLE : SHORT).format(value);

/** @param {number} bytes */
export function size(bytes) {
  const unit = Math.min(5, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${(unit ? FINE : WHOLE).format(bytes / 1024 ** unit)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][unit]}`;
}

/** @param {number} ms */
export function span(ms) {
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 120_000) return `${Math.floor(ms / 1_000)} s`;
  if (ms < 7_200_000) return `${Math.floor(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${Math.floor(ms / 3_600_000)} h` : `${Math.floor(ms / 86_400_000)} days`;
}

/** @param {number} ms Unix time; 0 for never */
export const ago = (ms) => (!ms ? "never" : Date.now() - ms < 1_000 ? "now" : `${span(Date.now() - ms)} ago`);

/** In UTC. Producers may write any number. @param {number} ms */
export const iso = (ms) => (Math.abs(ms) <= 8.64e15 ? new Date(ms).toISOString() : String(ms));

/** In the browser's time zone, as are the fields in which times are entered. @param {number} ms */
export const moment = (ms) =>
  iso(ms - (new Date(ms).getTimezoneOffset() || 0) * 60_000)
    .replace("T", " ")
    .replace("Z", "");

// Formatting of numbers and times.

// Not `Intl`: initializing it delays the first view by about 20 ms.
/** @param {number} value @param {number} places */
function decimal(value, places) {
  const [whole, part] = String(Number(Number(value).toFixed(places))).split(".");
  return whole.replace(/\B(?=(\d{3})+$)/g, ",") + (part ? `.${part}` : "");
}

/** @param {number} value */
export const count = (value) => decimal(value, 0);

/** @param {number} value @param {string} one @param {string} [many] */
export const counted = (value, one, many = `${one}s`) => `${count(value)} ${value === 1 ? one : many}`;

/** @param {number} value */
export function rate(value) {
  if (!(value >= 100_000)) return decimal(value, value < 100 ? 1 : 0);
  const short = Number(value.toPrecision(3));
  const unit = Math.min(4, Math.floor(Math.log10(short) / 3));
  return decimal(short / 1000 ** unit, 2) + " KMBT"[unit];
}

/** @param {number} bytes */
export function size(bytes) {
  const unit = Math.min(5, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${decimal(bytes / 1024 ** unit, unit ? 1 : 0)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][unit]}`;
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

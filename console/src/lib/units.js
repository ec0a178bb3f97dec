// Durations, sizes and counts in form fields. Formatting is exact, so saving an unchanged form keeps its values.

/** `units` are in descending order; each has its factor and a pattern for its spellings. @typedef {{ example: string, units: [string, number, RegExp][] }} Scale */

/** In milliseconds. @type {Scale} */
export const DURATION = {
  example: "a duration such as 15 min, 12 h or 7 d",
  units: [
    ["d", 86_400_000, /^d(ays?)?$/],
    ["h", 3_600_000, /^h(ours?)?$/],
    ["min", 60_000, /^m(in(ute)?s?)?$/],
    ["s", 1_000, /^s(ec(ond)?s?)?$/],
    ["ms", 1, /^ms$/],
  ],
};

/** In bytes. @type {Scale} */
export const SIZE = {
  example: "a size such as 512 KiB, 100 MiB or 10 GiB",
  units: [
    ["TiB", 2 ** 40, /^t(i?b)?$/],
    ["GiB", 2 ** 30, /^g(i?b)?$/],
    ["MiB", 2 ** 20, /^m(i?b)?$/],
    ["KiB", 2 ** 10, /^k(i?b)?$/],
    ["B", 1, /^(b|bytes?)$/],
  ],
};

/** @type {Scale} */
export const COUNT = { example: "a whole number", units: [["", 1, /^$/]] };

/** Uses the largest unit that divides the value, or leaves a half. @param {number | bigint} value @param {Scale} scale */
export function formatQuantity(value, { units }) {
  if (typeof value === "bigint") return `${value.toLocaleString("en-US")} ${units.at(-1)?.[0]}`.trim();
  const [unit, factor] = (value && units.find(([, factor]) => value >= factor && (value * 2) % factor === 0)) || [
    "",
    1,
  ];
  return `${String(value / factor).replace(/\B(?=(\d{3})+$)/g, ",")} ${unit}`.trim();
}

/**
 * Parses "1.5 GiB" or "1h 30min" into a number of `step`s. Only 0 may omit the unit.
 * @param {string} text @param {Scale} scale @param {number} [step] the unit of the result
 */
export function parseQuantity(text, scale, step = 1) {
  const plain = text.trim().toLowerCase();
  if (plain === "0") return 0;
  if (scale === DURATION && /\d\s*M(?![a-zA-Z])/.test(text)) {
    throw new Error(`“${text}” is ambiguous: write min for minutes, or months as days, such as 30 d.`);
  }
  let total = 0;
  const rest = plain.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy, (_, number, unit) => {
    const factor = scale.units.find(([, , pattern]) => pattern.test(unit))?.[1] ?? NaN;
    total += total && scale !== DURATION ? NaN : Number(number.replaceAll(",", "")) * factor;
    return "";
  });
  if (!plain || rest || Number.isNaN(total) || (scale === COUNT && total % 1)) {
    throw new Error(`“${text}” is not ${scale.example}.`);
  }
  total = Math.round(total);
  if (!Number.isSafeInteger(total)) throw new Error(`“${text}” is too large.`);
  if (total % step) throw new Error(`“${text}” is not a multiple of ${formatQuantity(step, scale)}.`);
  return total / step;
}

// JSON whose integers keep all their digits: those that a number cannot hold are bigints.

/** Marks such an integer while it is a string. Random, so that no text starts with it. */
const MARK = `bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;

/** @param {string} text @returns {any} */
export function parseExact(text) {
  // Syntax errors must refer to the original text.
  const value = JSON.parse(text);
  const marked = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g, (token) =>
    /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${MARK}${token}"` : token,
  );
  if (marked === text) return value;
  return JSON.parse(marked, (_, one) =>
    typeof one === "string" && one.startsWith(MARK) ? BigInt(one.slice(MARK.length)) : one,
  );
}

/** @param {unknown} value */
export const stringifyExact = (value) =>
  JSON.stringify(value, (_, one) => (typeof one === "bigint" ? `${MARK}${one}` : one)).replace(
    new RegExp(`"${MARK}(-?\\d+)"`, "g"),
    "$1",
  );

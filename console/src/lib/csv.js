// CSV export.

/** An apostrophe keeps spreadsheets from evaluating text that starts like a formula. @param {unknown} value */
function cell(value) {
  if (typeof value === "number" || typeof value === "bigint") return String(value);
  const text = String(value ?? "");
  return `"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(text) ? `'${text}` : text).replaceAll('"', '""')}"`;
}

/** The byte-order mark tells Excel that it is UTF-8. @param {unknown[][]} rows */
export const toCsv = (rows) => `\ufeff${rows.map((row) => `${row.map(cell).join(",")}\r\n`).join("")}`;

/** @param {string} name @param {unknown[][]} rows */
export function download(name, rows) {
  const href = URL.createObjectURL(new Blob([toCsv(rows)], { type: "text/csv" }));
  Object.assign(document.createElement("a"), { href, download: `${name}.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

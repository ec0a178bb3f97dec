// Requests to the MQTT and AMQP services of a namespace.
import { request } from "./api.js";
import { parseExact } from "./json.js";
import { scopePath } from "./names.js";

/** @typedef {{ protocol: string, namespace: string }} Service */

/**
 * @param {Service} service @param {string[]} words the path after the namespace
 * @param {Record<string, string>} [query] @param {string} [method] @param {object} [body]
 */
export async function callService({ protocol, namespace }, words, query = {}, method = "GET", body = undefined) {
  // Browsers resolve these segments even if encoded, and would request another path.
  const dots = words.find((word) => word === "." || word === "..");
  if (dots) throw new Error(`A browser cannot address “${dots}”: use meridian admin ${protocol}.`);
  const rest = words.map((word) => `/${encodeURIComponent(word)}`).join("");
  return request(`admin/v2/meridian/${protocol}${scopePath(namespace)}${rest}?${new URLSearchParams(query)}`, {
    method,
    body,
  });
}

/** AMQP arguments from lines of `name=value`. Numbers, booleans and quoted text are read as JSON. @param {string} text */
export function parseArguments(text) {
  const lines = text.split("\n").filter((line) => line.trim());
  const pairs = lines.map((line) => {
    const [, name, value] = /^\s*([^=\s][^=]*?)\s*=(.*)$/s.exec(line) ?? [];
    if (!name) throw new Error(`“${line.trim()}” is not an argument: write name=value.`);
    const isJson = /^(true|false|-?(0|[1-9]\d*)(\.\d+)?|"[^"\\]*")$/.test(value.trim());
    return [name, isJson ? parseExact(value.trim()) : value.trim()];
  });
  return Object.fromEntries(pairs);
}

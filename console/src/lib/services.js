// Requests to the MQTT and AMQP services of a namespace.
import { request } from "./api.js";
import { scopePath } from "./names.js";

/** @typedef {{ protocol: string, namespace: string }} Service */

/**
 * @param {Service} service @param {string[]} words the path after the namespace
 * @param {Record<string, string>} [query] @param {string} [method]
 */
export async function callService({ protocol, namespace }, words, query = {}, method = "GET") {
  // Browsers resolve these segments even if encoded, and would request another path.
  const dots = words.find((word) => word === "." || word === "..");
  if (dots) throw new Error(`A browser cannot address “${dots}”: use meridian admin ${protocol}.`);
  const rest = words.map((word) => `/${encodeURIComponent(word)}`).join("");
  return request(`admin/v2/meridian/${protocol}${scopePath(namespace)}${rest}?${new URLSearchParams(query)}`, {
    method,
  });
}

// The latest value of a key.
/** @import { TabProps } from "../lib/types.js" */
/** @import { MessageRow } from "../lib/scan.js" */
import { CONSOLE, request } from "../lib/api.js";
import { Registry } from "../lib/confluent.js";
import { html, withFields } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { topicPath } from "../lib/names.js";
import { amend } from "../lib/route.js";
import { decodeStored, schemasOf } from "../lib/scan.js";
import { LoadStatus } from "../parts/bits.js";
import { VERBATIM } from "../parts/dialog.js";
import { MessageFields } from "./messages.js";

/** @param {string} topic @param {string} key @returns {Promise<{ row?: MessageRow, isDeleted?: boolean }>} */
async function lookUp(topic, key) {
  if (!key) return {};
  const [found, schemas] = await Promise.all([
    request(`${CONSOLE}/key/${topicPath(topic)}?key=${encodeURIComponent(key)}`),
    schemasOf(topic),
  ]);
  if (!found.message) return { isDeleted: found.isDeleted };
  const decoded = await decodeStored(found, { ...found.message, key: null }, schemas, new Registry(topic));
  return { row: { ...found, ...decoded } };
}

/** @param {TabProps} props */
export function KeyLookup({ topic, query }) {
  const key = query.get("key") ?? "";
  const found = useLoad(() => lookUp(topic, key), [topic, key]);
  const submit = withFields((fields) => {
    const typed = String(fields.get("key"));
    if (typed === key) found.reload();
    else amend({ key: typed });
  });
  const { row, isDeleted } = found.data ?? {};
  const absent = isDeleted ? "This key was deleted." : "The topic has no value for this key.";
  return html`
    <form key=${key} class="filters" onSubmit=${submit}>
      <label>Key<input name="key" ...${VERBATIM} defaultValue=${key} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${LoadStatus} of=${found} />
    ${row && html`<div class="details"><h3>Message ${row.id}</h3><${MessageFields} row=${row} /></div>`}
    ${found.data && !row && html`<p class="empty" role="status">${key ? absent : "Enter a key to see its latest value."}</p>`}`;
}

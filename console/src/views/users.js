// The users of a tenant: list, create, rotate and delete.
/** @import { Column } from "../parts/table.js" */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, request } from "../lib/api.js";
import { ago, counted, moment } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { amend } from "../lib/route.js";
import { DURATION, formatQuantity, parseQuantity } from "../lib/units.js";
import { LoadStatus, Notice, Panel, state } from "../parts/bits.js";
import { Confirm, Dialog, Field, FormDialog, VERBATIM, close, useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

const PAGE = 20;
const SECONDS_MAX = 2 ** 32 - 1;

/** @typedef {{ createdAt: number, expiresAt: number | null, lastUsedAt: number | null, isValid: boolean }} Secret */
/** @typedef {{ name: string, role: string, createdBy: string, secrets: Secret[] }} User */
/** @typedef {{ role: string, secret: string }} Issued */
/** @typedef {{ path: string, user: User, isCaller: boolean, onClose: () => void }} ActionProps */

/** Set by `NewSecrets`. @type {(issued: Issued) => void} */
let showSecret;

/**
 * Shows each new secret once, from memory. The shell renders this, because the dialog must outlive the view: a user that
 * rotates its own secret without an overlap ends its session, and needs the new secret to log in again.
 */
export function NewSecrets() {
  const [[first, ...rest], setQueue] = useState(/** @type {Issued[]} */ ([]));
  useLayoutEffect(() => {
    // Deferred until the form has closed, so that the focus later returns to the button that opened it.
    showSecret = (issued) => setTimeout(() => setQueue((old) => [...old, issued]));
  }, []);
  return first && html`<${SecretDialog} key=${first.secret} ...${first} onClose=${() => setQueue(rest)} />`;
}

/** @param {Issued & { onClose: () => void }} props */
function SecretDialog({ role, secret, onClose }) {
  const [status, setStatus] = useState("");
  const text = useRef(/** @type {HTMLElement | null} */ (null));
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(secret);
      setStatus("Copied.");
    } catch {
      // The Clipboard API needs HTTPS or localhost.
      if (text.current) getSelection()?.selectAllChildren(text.current);
      setStatus(document.execCommand("copy") ? "Copied." : "The browser refused. Copy the selected text yourself.");
    }
  };
  return html`
    <${Dialog} title="New secret" onClose=${onClose}>
      <${Notice} tone="warn">Copy the secret now: it is shown only once.<//>
      <dl>
        <dt>Role</dt><dd><code>${role}</code></dd>
        <dt>Secret</dt><dd><code ref=${text}>${secret}</code></dd>
      </dl>
      <p class="dim">Clients use it as a token or a password. Grant the role access in the Permissions tab of a namespace or topic.</p>
      <footer>
        <p class="dim" role="status">${status}</p>
        <button class="primary" onClick=${copy}>Copy secret</button>
        <button onClick=${close}>Close</button>
      </footer>
    <//>`;
}

/** Undefined if the field is empty. @param {FormData} fields @param {string} name */
function secondsIn(fields, name) {
  const text = String(fields.get(name)).trim();
  if (!text) return undefined;
  const seconds = parseQuantity(text, DURATION, 1_000);
  if (seconds > SECONDS_MAX) throw new Error(`“${text}” is too large.`);
  return seconds;
}

/** @param {string} initial */
const expiryField = (initial) => html`
  <${Field} label="Expires in" hint="A duration such as 12 h or 90 d. If empty, the new secret never expires.">
    <input name="expiry" ...${VERBATIM} defaultValue=${initial} />
  <//>`;

/** @param {{ path: string, tenant: string, onClose: () => void }} props */
function Create({ path, tenant, onClose }) {
  /** @param {FormData} fields */
  const run = async (fields) => {
    const name = String(fields.get("name")).trim();
    if (!/^[\w-]{1,64}$/.test(name)) throw new Error("A name has 1 to 64 ASCII letters, digits, “-” and “_”.");
    const body = { expiresInSeconds: secondsIn(fields, "expiry") };
    showSecret(await request(`${path}/${name}`, { method: "PUT", body }));
  };
  return html`
    <${FormDialog} title="Create a user" verb="Create" run=${run} onClose=${onClose}>
      <${Field} label="Name" hint="The user's role is ${tenant}.NAME."><input name="name" ...${VERBATIM} required /><//>
      ${expiryField("")}
    <//>`;
}

/** @param {ActionProps} props */
function Rotate({ path, user, isCaller, onClose }) {
  /** @param {FormData} fields */
  const run = async (fields) => {
    const body = { overlapSeconds: secondsIn(fields, "overlap"), expiresInSeconds: secondsIn(fields, "expiry") };
    showSecret(await request(`${path}/rotate`, { method: "POST", body }));
  };
  // Propose the current lifetime, so that a rotation does not remove the expiry by accident.
  const [{ createdAt, expiresAt }] = user.secrets;
  const lifetime = Math.round(((expiresAt ?? 0) - createdAt) / 1_000) * 1_000;
  return html`
    <${FormDialog} title="Rotate the secret of ${user.role}" verb="Rotate" run=${run} onClose=${onClose}>
      ${isCaller && html`<${Notice} tone="warn">You are logged in as this user. After the overlap, log in with the new secret.<//>`}
      <${Field} label="Overlap" hint="How long the earlier secrets stay valid. For a leaked secret, enter 0: their clients are disconnected.">
        <input name="overlap" ...${VERBATIM} defaultValue="1 d" required />
      <//>
      ${expiryField(lifetime > 0 ? formatQuantity(lifetime, DURATION) : "")}
    <//>`;
}

/** @param {ActionProps} props */
function Delete({ path, user, isCaller, onClose }) {
  const run = () => request(path, { method: "DELETE" }).then(() => `The user ${user.role} was deleted.`);
  return html`
    <${Confirm} title="Delete the user ${user.role}" verb="Delete" name=${user.name} run=${run} onClose=${onClose}>
      ${isCaller && html`<${Notice} tone="warn">You are logged in as this user, so your session ends.<//>`}
      <p>Its secrets stop working and its clients are disconnected. The grants of its role remain, and apply to a later user of this name.</p>
    <//>`;
}

/** @param {Secret} secret */
function expiry({ expiresAt, isValid }) {
  const time = expiresAt ? moment(expiresAt).slice(0, 16) : "";
  return isValid ? state("good", time ? `Expires ${time}` : "Never expires") : state("bad", `Expired ${time}`);
}

/** @param {Secret} secret */
const lastUse = ({ lastUsedAt }) => ago(lastUsedAt ?? 0);

/** @type {Column<User>[]} */
const COLUMNS = [
  {
    title: "Role",
    kind: "half",
    cell: ({ role, secrets }) => html`
      <bdi class="strong">${role}</bdi>
      ${secrets.map((one) => html`<p class="phone dim">${expiry(one)}<br />Last used: ${lastUse(one)}</p>`)}`,
  },
  { title: "Created by", kind: "half extra", cell: (user) => html`<bdi>${user.createdBy || "–"}</bdi>` },
  {
    title: "Secrets, newest first",
    kind: "extra",
    cell: (user) => user.secrets.map((one) => html`<p>${expiry(one)}</p>`),
  },
  { title: "Last used", kind: "extra", cell: (user) => user.secrets.map((one) => html`<p>${lastUse(one)}</p>`) },
];

/** Empty on a node that is too old to have users. @param {{ tenant: string, callerRole: string | null, after: string }} props */
export function UsersPanel({ tenant, callerRole, after }) {
  const path = `admin/v2/meridian/users/${encodeURIComponent(tenant)}`;
  const load = () =>
    request(`${path}?limit=${PAGE}&after=${encodeURIComponent(after)}`).catch((error) => {
      if (error instanceof ApiError && error.kind === "unknownPath") return null;
      throw error;
    });
  const page = useLoad(load, [path, after], SLOW_POLL_MS);
  const { dialog, open } = useDialog(page.reload);
  /** For each page's cursor, the cursor of the previous page. */
  const earlier = useRef(new Map()).current;
  // The last page stays while another loads, which keeps the scroll position and the focus.
  const shown = useRef(page.data);
  if (page.data !== undefined || page.error) shown.current = page.data;
  if (!shown.current && !page.error && !dialog) return null;
  const { users, hasMore, total } = shown.current ?? {};
  const next = () => {
    if (!page.data) return;
    earlier.set(users.at(-1).name, after);
    amend({ after: users.at(-1).name });
  };
  /** @param {User} user */
  const actions = (user) => {
    const props = { path: `${path}/${encodeURIComponent(user.name)}`, user, isCaller: user.role === callerRole };
    return Object.entries({ Rotate, Delete }).map(
      ([verb, Action]) =>
        html`<button aria-label="${verb} ${user.role}" onClick=${() => open(Action, props)}>${verb}</button>`,
    );
  };
  const columns = [...COLUMNS, { title: "Actions", kind: "actions", cell: actions }];
  const empty = after ? "No more users." : "No users yet. Create one to give an application its own credentials.";
  return html`
    <${Panel} title="Users" tools=${html`<button onClick=${() => open(Create, { path, tenant })}>Create user…</button>`}>
      ${page.error && html`<${LoadStatus} of=${page} />`}
      ${users && html`<${Table} columns=${columns} rows=${users} id=${(/** @type {User} */ user) => user.name} empty=${empty} />`}
      ${
        (after || hasMore || total > PAGE) &&
        html`
        <footer>
          <span class="dim">${users && counted(total, "user")}</span>
          <button disabled=${!after} onClick=${() => amend({ after: earlier.get(after) ?? "" })}>${!after || earlier.has(after) ? "Previous" : "First"}</button>
          <button disabled=${!hasMore} onClick=${next}>Next</button>
        </footer>`
      }
      ${dialog}
    <//>`;
}

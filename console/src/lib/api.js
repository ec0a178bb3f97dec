// Requests, all to the address that the page came from; what is for other nodes is passed on there.
/** @import { Gap, Nodes } from "./types.js" */
import { forTab } from "./kept.js";

export const CONSOLE = "admin/v2/meridian/console";
const READ_MS_MAX = 20_000;
const CHANGE_MS_MAX = 60_000;
/** One node that hangs does not hold up the numbers of the others for longer. */
const OTHER_NODE_MS_MAX = 5_000;
const NODES_KEPT_MS = 1_500;

/** Tells of the server: "silent", "answers", and "expired" with the reason as its detail. */
export const server = new EventTarget();

/** `status` is 0 when no answer came. */
export class Refusal extends Error {
  /** @param {number} status @param {string} reason */
  constructor(status, reason) {
    super(reason);
    this.status = status;
  }
}

/** @param {unknown} error */
export const reasonOf = (error) => (error instanceof Error ? error.message : String(error));

/** @typedef {{ method?: string, body?: unknown, timeMs?: number }} Options */

/** @param {string} path @param {Options} options */
async function send(path, { method = "GET", body, timeMs }) {
  const token = forTab.get("token");
  try {
    // Relative, so that the console works behind a proxy that adds a prefix.
    const response = await fetch(`../${path}`, {
      method,
      headers: { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) },
      body: body === undefined ? undefined : JSON.stringify(body),
      redirect: "manual",
      cache: "no-store",
      signal: AbortSignal.timeout(timeMs ?? (method === "GET" ? READ_MS_MAX : CHANGE_MS_MAX)),
    });
    return { status: response.status, isRedirect: response.type === "opaqueredirect", text: await response.text() };
  } catch {
    const outcome = method === "GET" ? "" : " Whether it was done is not known: look before you try again.";
    if (!path.startsWith("ui/api/nodes/")) server.dispatchEvent(new Event("silent"));
    throw new Refusal(0, `No answer came.${outcome}`);
  }
}

/** @param {string} text */
function parse(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/**
 * Asks this node, or through it the one that serves the topic.
 * @param {string} path @param {Options} [options] @returns {Promise<any>}
 */
export async function ask(path, options = {}) {
  const { status, isRedirect, text } = await send(path, options);
  if (isRedirect) {
    const { here, nodes } = await listNodes();
    const other = nodes.find((node) => node.isUp && node.id !== here);
    if (other && !path.startsWith("ui/")) return ask(`ui/api/nodes/${other.id}/${path}`, options);
    throw new Refusal(503, "The request was sent elsewhere: try again, or reload the page.");
  }
  const body = parse(text);
  // Without a reason it is a proxy that speaks for a server which does not.
  const isSilent = status >= 502 && !body?.reason;
  server.dispatchEvent(new Event(isSilent ? "silent" : "answers"));
  if (status < 300) return body;
  if (status === 401) await checkLogin();
  if (path.startsWith("ui/api/nodes/") && body?.reason?.startsWith("no such path")) {
    throw new Refusal(status, "The node that has to answer runs an older version: upgrade it.");
  }
  throw new Refusal(isSilent ? 0 : status, body?.reason ?? `The answer is HTTP ${status}.`);
}

/** 401 also means "super users only", so something is asked that every role may. */
async function checkLogin() {
  const { status, text } = await send(`${CONSOLE}/nodes`, {});
  if (status === 401) server.dispatchEvent(new CustomEvent("expired", { detail: parse(text)?.reason ?? "" }));
}

/** @type {{ at: number, token: string, nodes: Promise<Nodes> } | undefined} */
let known;

export function listNodes() {
  const [at, token] = [performance.now(), forTab.get("token")];
  if (!known || at - known.at > NODES_KEPT_MS || known.token !== token) {
    known = { at, token, nodes: ask(`${CONSOLE}/nodes`) };
  }
  return known.nodes;
}

/**
 * Asks every node that is up. One that fails leaves a gap; only this node's failure is thrown.
 * @template T @param {string} path @returns {Promise<{ answers: Map<number, T>, gaps: Gap[] }>}
 */
export async function askAll(path) {
  const { here, nodes } = await listNodes();
  /** @type {Gap[]} */
  const gaps = [];
  /** @param {number} node */
  const askOther = (node) =>
    ask(`ui/api/nodes/${node}/${path}`, { timeMs: OTHER_NODE_MS_MAX }).catch((error) => {
      gaps.push({ node, reason: reasonOf(error) });
    });
  const others = nodes.filter((node) => node.isUp && node.id !== here).map((node) => node.id);
  const told = await Promise.all([ask(path), ...others.map(askOther)]);
  const answers = new Map([here, ...others].map((node, at) => [node, told[at]]));
  gaps.forEach((gap) => answers.delete(gap.node));
  return { answers, gaps };
}

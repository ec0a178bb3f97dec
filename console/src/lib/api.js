// HTTP requests. All go to the page's origin, which forwards those for other nodes.
/** @import { Gap, Nodes } from "./types.js" */
import { authorization, setCredentials } from "./credentials.js";
import { parseExact, stringifyExact } from "./json.js";
import { sessionStore } from "./kept.js";

export const CONSOLE = "admin/v2/meridian/console";
export const OPENID = "ui/api/openid";
const RENEW_RETRY_MS = 5_000;
const READ_MS_MAX = 20_000;
const CHANGE_MS_MAX = 60_000;
/** Limits how long one unresponsive node delays the stats of the others. */
const OTHER_NODE_MS_MAX = 5_000;
const NODES_TTL_MS = 1_500;

/** Emits "offline", "online", and "expired" with the reason as its detail. */
export const server = new EventTarget();

/**
 * The only place that reads an error's text. The API has one status for several causes.
 * @param {number} status @param {string} reason
 */
function kindOf(status, reason) {
  if (status === 404 && /^no such path/.test(reason)) return "unknownPath";
  if (/SchemaValidationEnforced/.test(reason)) return "schemaRequired";
  return "other";
}

/** `status` is 0 if there was no response. */
export class ApiError extends Error {
  /** @param {number} status @param {string} reason */
  constructor(status, reason) {
    super(reason);
    this.status = status;
    this.kind = kindOf(status, reason);
  }
}

/** @param {unknown} error */
export const reasonOf = (error) => (error instanceof Error ? error.message : String(error));

/** With `isExact`, large integers in the response are bigints. @typedef {{ method?: string, body?: unknown, timeMs?: number, isExact?: boolean, isText?: boolean, signal?: AbortSignal }} Options */

/** Shared by concurrent requests, because a refresh token may be valid only once. @type {Promise<void> | undefined} */
let renewal;

/** If this fails, the token is used until it expires. */
async function renewToken() {
  const old = sessionStore.get("refreshToken");
  const body = { grant_type: "refresh_token", refresh_token: old };
  const outcome = await request(`${OPENID}/token`, { method: "POST", body }).catch((error) => error);
  renewal = undefined;
  // The user may have logged out meanwhile.
  if (sessionStore.get("refreshToken") !== old) return;
  if (outcome?.token) setCredentials({ token: outcome.token, refreshToken: outcome.refreshToken ?? old });
  else sessionStore.set("renewAt", outcome?.status === 400 ? "" : String(Date.now() + RENEW_RETRY_MS));
}

/** @param {string} path @param {Options} options */
async function send(path, { method = "GET", body, timeMs, signal }) {
  const isDue = Date.now() >= Number(sessionStore.get("renewAt") || Infinity);
  if (isDue && !path.startsWith(OPENID)) await (renewal ??= renewToken());
  const timeout = AbortSignal.timeout(timeMs ?? (method === "GET" ? READ_MS_MAX : CHANGE_MS_MAX));
  const login = authorization();
  try {
    // Relative, so that the console works behind a proxy that adds a prefix.
    const response = await fetch(`../${path}`, {
      method,
      headers: { "Content-Type": "application/json", ...(login && { Authorization: login }) },
      body: body === undefined ? undefined : stringifyExact(body),
      redirect: "manual",
      cache: "no-store",
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    });
    return { status: response.status, isRedirect: response.type === "opaqueredirect", text: await response.text() };
  } catch {
    signal?.throwIfAborted();
    const outcome = method === "GET" ? "" : " The outcome is unknown: check before you retry.";
    if (!path.startsWith("ui/api/nodes/")) server.dispatchEvent(new Event("offline"));
    throw new ApiError(0, `No response from the server.${outcome}`);
  }
}

/** @param {string} text @param {boolean} [isExact] */
function parse(text, isExact) {
  try {
    return isExact ? parseExact(text) : JSON.parse(text);
  } catch {
    return null;
  }
}

/**
 * Sends a request to this node, or through it to the topic's owner.
 * @param {string} path @param {Options} [options] @returns {Promise<any>}
 */
export async function request(path, options = {}) {
  const { status, isRedirect, text } = await send(path, options);
  // A renewal must not wait for a request that waits for it.
  if (isRedirect && path.startsWith(OPENID)) throw new ApiError(503, "The login was redirected: reload the page.");
  if (isRedirect) {
    const { here, nodes } = await listNodes();
    const other = nodes.find((node) => node.isUp && node.id !== here);
    if (other && !path.startsWith("ui/")) return request(`ui/api/nodes/${other.id}/${path}`, options);
    throw new ApiError(503, "The request was redirected: try again, or reload the page.");
  }
  const body = parse(text, options.isExact);
  // A gateway error without a reason comes from a proxy that cannot reach the server.
  const isOffline = status >= 502 && !body?.reason;
  server.dispatchEvent(new Event(isOffline ? "offline" : "online"));
  if (status < 300) return options.isText ? text : body;
  if (status === 401 && !path.startsWith(OPENID)) await checkLogin();
  if (path.startsWith("ui/api/nodes/") && body?.reason?.startsWith("no such path")) {
    throw new ApiError(status, "The node runs an older version: upgrade it.");
  }
  throw new ApiError(
    isOffline ? 0 : status,
    body?.reason ?? body?.message ?? `The server responded with HTTP ${status}.`,
  );
}

/** 401 also means "super users only", so this checks a route that every role may read. */
async function checkLogin() {
  const { status, text } = await send(`${CONSOLE}/nodes`, {});
  if (status === 401) server.dispatchEvent(new CustomEvent("expired", { detail: parse(text)?.reason ?? "" }));
}

/** @type {{ at: number, login: string, nodes: Promise<Nodes> } | undefined} */
let known;

export function listNodes() {
  const [at, login] = [performance.now(), authorization()];
  if (!known || at - known.at > NODES_TTL_MS || known.login !== login) {
    known = { at, login, nodes: request(`${CONSOLE}/nodes`) };
  }
  return known.nodes;
}

/**
 * Queries every node that is up. Other nodes' failures are returned as gaps; this node's is thrown.
 * @template T @param {string} path @returns {Promise<{ byNode: Map<number, T>, gaps: Gap[] }>}
 */
export async function requestAll(path) {
  const { here, nodes } = await listNodes();
  /** @type {Gap[]} */
  const gaps = [];
  /** @param {number} node */
  const queryOther = (node) =>
    request(`ui/api/nodes/${node}/${path}`, { timeMs: OTHER_NODE_MS_MAX }).catch((error) => {
      gaps.push({ node, reason: reasonOf(error) });
    });
  const others = nodes.filter((node) => node.isUp && node.id !== here).map((node) => node.id);
  const responses = await Promise.all([request(path), ...others.map(queryOther)]);
  const byNode = new Map([here, ...others].map((node, at) => [node, responses[at]]));
  gaps.forEach((gap) => byNode.delete(gap.node));
  return { byNode, gaps };
}

// The credentials of this tab: a token, or a user name and a password.
import { sessionStore } from "./kept.js";

/** @param {string} bytes one character per byte */
export const base64Url = (bytes) => btoa(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");

/** Independent of the browser's clock. @param {string} token */
function lifetimeMs(token) {
  try {
    const { exp, iat } = JSON.parse(atob(token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/")));
    return (exp - iat) * 1_000 || Infinity;
  } catch {
    return Infinity;
  }
}

/** Replaces the stored credentials. @param {{ token?: string, user?: string, password?: string, refreshToken?: string | null }} credentials */
export function setCredentials({ token = "", user = "", password = "", refreshToken }) {
  // `btoa` takes one character per byte, and the server expects UTF-8.
  const bytes = Array.from(new TextEncoder().encode(`${user}:${password}`), (byte) => String.fromCharCode(byte));
  sessionStore.set("basic", user && btoa(bytes.join("")));
  // The secret of a tenant's user is also a token, which the live tail can use from any origin.
  sessionStore.set("token", /^mrdn_.+_\w{48}$/.test(password) ? password : token);
  sessionStore.set("refreshToken", refreshToken ?? "");
  sessionStore.set("renewAt", refreshToken ? String(Date.now() + 0.75 * lifetimeMs(token)) : "");
}

export const clearCredentials = () => setCredentials({});

/** The value of the `Authorization` header; empty without credentials. */
export function authorization() {
  const [basic, token] = [sessionStore.get("basic"), sessionStore.get("token")];
  return basic ? `Basic ${basic}` : token && `Bearer ${token}`;
}

export const isPasswordLogin = () => Boolean(sessionStore.get("basic"));

/** Browsers cannot set headers on a WebSocket. A token goes in the URL, and a password in a subprotocol. @param {URL} url */
export function openWebSocket(url) {
  const token = sessionStore.get("token");
  if (token) url.searchParams.set("token", token);
  if (token || !isPasswordLogin()) return new WebSocket(url);
  return new WebSocket(url, ["meridian", `meridian.authorization.${base64Url(authorization())}`]);
}

// The credentials of this tab: a token, or a user name and a password.
import { sessionStore } from "./kept.js";

/** Replaces the stored credentials. @param {{ token?: string, user?: string, password?: string }} credentials */
export function setCredentials({ token = "", user = "", password = "" }) {
  // `btoa` takes one character per byte, and the server expects UTF-8.
  const bytes = Array.from(new TextEncoder().encode(`${user}:${password}`), (byte) => String.fromCharCode(byte));
  sessionStore.set("basic", user && btoa(bytes.join("")));
  // The secret of a tenant's user is also a token, which the live tail needs.
  sessionStore.set("token", /^mrdn_.+_\w{48}$/.test(password) ? password : token);
}

export const clearCredentials = () => setCredentials({});

/** The value of the `Authorization` header; empty without credentials. */
export function authorization() {
  const [basic, token] = [sessionStore.get("basic"), sessionStore.get("token")];
  return basic ? `Basic ${basic}` : token && `Bearer ${token}`;
}

export const isPasswordLogin = () => Boolean(sessionStore.get("basic"));

/** Browsers cannot set headers on a WebSocket, and the server accepts only a token in its URL. */
export const canOpenWebSocket = () => !isPasswordLogin() || Boolean(sessionStore.get("token"));

// The login form. The token is stored for this tab only.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { CONSOLE, request, reasonOf } from "../lib/api.js";
import { html, withFields } from "../lib/html.js";
import { sessionStore } from "../lib/kept.js";
import { Notice } from "../parts/bits.js";

/** Strips quotes, line breaks and a "Bearer" or "token:" prefix from a pasted token. @param {string} text */
const bare = (text) => text.replace(/[\s"']/g, "").replace(/^(authorization:)?(bearer|token:)/i, "");

/** @param {{ prompt: string, onDone: () => void }} props */
export function Login({ prompt, onDone }) {
  const [error, setError] = useState("");
  const field = useRef(/** @type {HTMLInputElement | null} */ (null));
  useLayoutEffect(() => field.current?.focus(), []);
  const submit = withFields(async (fields) => {
    const token = bare(String(fields.get("token")));
    if (!/^[!-~]{1,32768}$/.test(token))
      return setError("This is not a token: paste the whole token and nothing else.");
    sessionStore.set("token", token);
    await request(`${CONSOLE}/nodes`).then(onDone, (error) => {
      sessionStore.set("token", "");
      setError(`The token was not accepted: ${reasonOf(error)}`);
    });
  });
  return html`
    <main class="login">
      <form class="panel" onSubmit=${submit}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(error || prompt) && html`<${Notice} tone=${error ? "bad" : "warn"}>${error || prompt}<//>`}
        <label>Token<input ref=${field} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the permissions of the token's role. An administrator creates tokens with <code>meridian token create</code>.</p>
        ${!isSecureContext && html`<${Notice} tone="warn">This connection is not encrypted: the token is sent in plaintext.<//>`}
      </form>
    </main>`;
}

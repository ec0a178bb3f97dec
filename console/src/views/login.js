// The token is kept for this tab only.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { CONSOLE, ask, reasonOf } from "../lib/api.js";
import { html, withFields } from "../lib/html.js";
import { forTab } from "../lib/kept.js";
import { Notice } from "../parts/bits.js";

/** As it is pasted: in quotes, over several lines, behind "Bearer" or "token:". @param {string} text */
const bare = (text) => text.replace(/[\s"']/g, "").replace(/^(authorization:)?(bearer|token:)/i, "");

/** @param {{ why: string, onDone: () => void }} props */
export function Login({ why, onDone }) {
  const [error, setError] = useState("");
  const field = useRef(/** @type {HTMLInputElement | null} */ (null));
  useLayoutEffect(() => field.current?.focus(), []);
  const submit = withFields(async (fields) => {
    const token = bare(String(fields.get("token")));
    if (!/^[!-~]{1,32768}$/.test(token)) return setError("This is no token: paste all of it, and nothing else.");
    forTab.set("token", token);
    await ask(`${CONSOLE}/nodes`).then(onDone, (error) => {
      forTab.set("token", "");
      setError(`The token was not accepted: ${reasonOf(error)}`);
    });
  });
  return html`
    <main class="login">
      <form class="panel" onSubmit=${submit}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(error || why) && html`<${Notice} tone=${error ? "bad" : "warn"}>${error || why}<//>`}
        <label>Token<input ref=${field} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the rights of the token's role. Whoever has the key makes one with <code>meridian token create</code>.</p>
        ${!isSecureContext && html`<${Notice} tone="warn">This address is not encrypted: others on the way can read the token.<//>`}
      </form>
    </main>`;
}

// The login form. The credentials are stored for this tab only.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { CONSOLE, OPENID, request, reasonOf } from "../lib/api.js";
import { clearCredentials, isPasswordLogin, setCredentials } from "../lib/credentials.js";
import { html, withFields } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { finishSignOn, isSignOnResponse, startSignOn } from "../lib/openid.js";
import { Notice } from "../parts/bits.js";
import { VERBATIM } from "../parts/dialog.js";

/** Strips quotes, line breaks and a "Bearer" or "token:" prefix from a pasted token. @param {string} text */
const bare = (text) => text.replace(/[\s"']/g, "").replace(/^(authorization:)?(bearer|token:)/i, "");

/** Forgets the stored credentials unless the server accepts them. */
const verify = () =>
  request(`${CONSOLE}/nodes`).catch((error) => {
    clearCredentials();
    throw error;
  });

/** @param {{ prompt: string, onDone: () => void }} props */
export function Login({ prompt, onDone }) {
  const [error, setError] = useState("");
  const [usesPassword, setUsesPassword] = useState(isPasswordLogin);
  const form = useRef(/** @type {HTMLFormElement | null} */ (null));
  useLayoutEffect(() => form.current?.querySelector("input")?.focus(), [usesPassword]);
  const hasSignOn = useLoad(() => request(OPENID), []).data?.isEnabled;
  const [isFinishing, setFinishing] = useState(isSignOnResponse);
  const signOnFailed = (/** @type {unknown} */ error) => {
    setFinishing(false);
    setError(`Single sign-on failed: ${reasonOf(error)}`);
  };
  useLayoutEffect(() => {
    if (isFinishing) finishSignOn().then(verify).then(onDone, signOnFailed);
  }, []);
  if (isFinishing) return html`<main><p class="empty" role="status">Logging in…</p></main>`;
  const submit = withFields(async (fields) => {
    if (usesPassword) {
      const user = String(fields.get("user")).trim();
      if (!user) return setError("Enter a user name.");
      setCredentials({ user, password: String(fields.get("password")) });
    } else {
      const token = bare(String(fields.get("token")));
      if (!/^[!-~]{1,32768}$/.test(token))
        return setError("This is not a token: paste the whole token and nothing else.");
      setCredentials({ token });
    }
    await verify().then(onDone, (error) => {
      setError(`The ${usesPassword ? "login" : "token"} was not accepted: ${reasonOf(error)}`);
    });
  });
  const toggle = () => {
    setUsesPassword(!usesPassword);
    setError("");
  };
  const inputs = usesPassword
    ? html`
      <label key="user">User name<input name="user" ...${VERBATIM} autocomplete="username" required /></label>
      <label key="password">Password<input name="password" type="password" autocomplete="current-password" required /></label>`
    : html`<label key="token">Token<input name="token" type="password" autocomplete="off" required /></label>`;
  const hint = usesPassword
    ? "Enter a user of the server's password file, or the role and secret of a tenant's user."
    : html`Enter the secret of a tenant's user, or a token from <code>meridian token create</code>. You get the permissions of its role.`;
  return html`
    <main class="login">
      <form ref=${form} class="panel" onSubmit=${submit}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(error || prompt) && html`<${Notice} tone=${error ? "bad" : "warn"}>${error || prompt}<//>`}
        ${hasSignOn && html`<button type="button" class="primary" onClick=${() => startSignOn().catch(signOnFailed)}>Use single sign-on</button>`}
        ${inputs}
        <button class=${hasSignOn ? "" : "primary"}>Log in</button>
        <button type="button" class="link" onClick=${toggle}>${usesPassword ? "Use a token" : "Use a user name and password"}</button>
        <p class="dim">${hint}</p>
        ${!isSecureContext && html`<${Notice} tone="warn">This connection is not encrypted: the ${usesPassword ? "password" : "token"} is sent in plaintext.<//>`}
      </form>
    </main>`;
}

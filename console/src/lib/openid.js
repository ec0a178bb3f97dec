// Single sign-on with OpenID Connect: the authorization code flow with PKCE. The server relays the token request.
import { OPENID, request } from "./api.js";
import { base64Url, setCredentials } from "./credentials.js";
import { sessionStore } from "./kept.js";

/** @param {Uint8Array} bytes */
const encode = (bytes) => base64Url(String.fromCharCode(...bytes));
const random = () => encode(crypto.getRandomValues(new Uint8Array(32)));
const redirectUri = () => new URL(".", location.href).href;

/** Leaves the page for the identity provider. */
export async function startSignOn() {
  if (!isSecureContext) throw new Error("open the console over HTTPS");
  const { url, clientId, scope } = await request(`${OPENID}/authorization`);
  const [state, verifier, target] = [random(), random(), new URL(url)];
  const challenge = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier)));
  const query = {
    response_type: "code",
    client_id: clientId,
    redirect_uri: redirectUri(),
    scope,
    state,
    code_challenge: encode(challenge),
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(query)) target.searchParams.set(name, value);
  sessionStore.set("signOn", JSON.stringify({ state, verifier, hash: location.hash }));
  location.assign(target);
}

/** Whether the identity provider has sent the browser back here. */
export const isSignOnResponse = () => new URLSearchParams(location.search).has("state");

/** Exchanges the code in the URL for a token, and returns to the view at which the login began. */
export async function finishSignOn() {
  const response = new URLSearchParams(location.search);
  const { state, verifier, hash = "" } = JSON.parse(sessionStore.get("signOn") || "{}");
  sessionStore.set("signOn", "");
  history.replaceState(null, "", redirectUri() + hash);
  if (response.get("state") !== state) throw new Error("this tab did not start the login, or its storage is disabled");
  const code = response.get("code");
  if (!code) throw new Error(response.get("error_description") ?? response.get("error") ?? "there is no code");
  const body = { grant_type: "authorization_code", code, code_verifier: verifier, redirect_uri: redirectUri() };
  setCredentials(await request(`${OPENID}/token`, { method: "POST", body }));
  sessionStore.set("usesSignOn", "true");
}

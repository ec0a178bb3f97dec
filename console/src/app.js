// The application shell: login, navigation and connection status.
/** @import { Caller } from "./lib/types.js" */
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { render } from "preact";
import { CONSOLE, request, listNodes, server } from "./lib/api.js";
import { authorization, clearCredentials, isPasswordLogin } from "./lib/credentials.js";
import { html, withValue } from "./lib/html.js";
import { localStore, sessionStore } from "./lib/kept.js";
import { useLoad } from "./lib/load.js";
import { isSignOnResponse } from "./lib/openid.js";
import { figures } from "./lib/region.js";
import { link, useRoute } from "./lib/route.js";
import { Notice, LoadStatus } from "./parts/bits.js";
import { SinkPage, SourcePage } from "./views/connectors.js";
import { FunctionPage } from "./views/function.js";
import { Groups } from "./views/groups.js";
import { Login } from "./views/login.js";
import { Namespace } from "./views/namespace.js";
import { Nodes } from "./views/nodes.js";
import { Overview } from "./views/overview.js";
import { AmqpPage, KafkaPage, MqttPage } from "./views/protocols.js";
import { Regions } from "./views/regions.js";
import { Sql } from "./views/sql.js";
import { Tenant } from "./views/tenant.js";
import { Tenants } from "./views/tenants.js";
import { Topic } from "./views/topic.js";
import { Topics } from "./views/topics.js";
import { Transactions } from "./views/transactions.js";
import { NewSecrets } from "./views/users.js";

const BUILD_EVERY_MS = 30_000;
const THEMES = ["auto", "light", "dark"];

/** `depth`: the narrowest scope that shows the view; 0 is the region, 1 a tenant, 2 a namespace. */
const VIEWS = [
  { view: "overview", title: "Overview", depth: 2, Page: Overview },
  { view: "topics", title: "Topics", depth: 2, Page: Topics },
  { view: "topic", under: "topics", title: "Topic", depth: 2, Page: Topic },
  { view: "namespace", under: "topics", title: "Namespace", depth: 2, Page: Namespace },
  { view: "function", under: "topics", title: "Function", depth: 2, Page: FunctionPage },
  { view: "source", under: "topics", title: "Source", depth: 2, Page: SourcePage },
  { view: "sink", under: "topics", title: "Sink", depth: 2, Page: SinkPage },
  { view: "groups", title: "Groups", depth: 2, Page: Groups },
  // Bookmarks from earlier versions.
  { view: "subscriptions", under: "groups", title: "Groups", depth: 2, Page: Groups },
  { view: "kafka", title: "Kafka", depth: 2, Page: KafkaPage },
  { view: "mqtt", title: "MQTT", depth: 2, adminOnly: true, Page: MqttPage },
  { view: "amqp", title: "AMQP", depth: 2, adminOnly: true, Page: AmqpPage },
  { view: "sql", title: "SQL", depth: 2, Page: Sql },
  { view: "transactions", title: "Transactions", depth: 0, Page: Transactions },
  { view: "regions", title: "Regions", depth: 1, Page: Regions },
  { view: "tenants", title: "Tenants", depth: 1, Page: Tenants },
  { view: "tenant", under: "tenants", title: "Tenant", depth: 1, Page: Tenant },
  { view: "nodes", title: "Nodes", depth: 0, Page: Nodes },
];

/** @param {string} type @param {(event: any) => void} listener @param {EventTarget} [target] */
function useListener(type, listener, target = server) {
  useLayoutEffect(() => {
    target.addEventListener(type, listener);
    return () => target.removeEventListener(type, listener);
  }, []);
}

/** Reports that the server is unreachable, or has restarted with another version. */
function ServerState() {
  const [isOffline, setOffline] = useState(false);
  useListener("offline", () => setOffline(true));
  useListener("online", () => setOffline(false));
  const build = useLoad(() => request("ui/api/build"), [isOffline], isOffline ? 1_000 : BUILD_EVERY_MS).data;
  const first = useRef(build);
  first.current ??= build;
  if (isOffline) {
    return html`<${Notice} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`;
  }
  const isOld = build && build !== first.current;
  return (
    isOld &&
    html`<${Notice} tone="warn">
    The server version has changed. <button onClick=${() => location.reload()}>Reload the page</button>
  <//>`
  );
}

function Theme() {
  const [theme, setTheme] = useState(document.documentElement.dataset.theme || "auto");
  const next = () => {
    const other = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length];
    localStore.set("theme", (document.documentElement.dataset.theme = other));
    setTheme(other);
  };
  return html`<button class="quiet" onClick=${next}>Theme: ${theme}</button>`;
}

/** @param {KeyboardEvent} event */
function focusSearch(event) {
  const isTyping = /** @type {HTMLElement} */ (event.target).closest("input, select, textarea, dialog");
  if (event.key !== "/" || isTyping || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  const field = /** @type {HTMLElement | null} */ (document.querySelector("input[type=search]"));
  if (field) field.focus();
  else location.hash = link("topics");
}

/** The scopes that the caller may view, and the selected one. @param {Caller} caller @param {string} chosen */
function scopesOf(caller, chosen) {
  const scopes = caller.isOperator ? [""] : [...caller.tenants, ...caller.namespaces];
  return { scopes, scope: scopes.includes(chosen) ? chosen : scopes.at(0) };
}

/** @param {{ caller: Caller, logOut: () => void }} props */
function Frame({ caller, logOut }) {
  const { view, query } = useRoute();
  const [chosen, choose] = useState(sessionStore.get("scope"));
  const { scopes, scope } = scopesOf(caller, chosen);
  const depth = scope === "" ? 0 : (scope?.split("/").length ?? 2);
  const isAdmin = caller.isOperator || caller.tenants.length > 0;
  const open = VIEWS.filter(
    (one) =>
      one.depth >= depth && (isAdmin || !one.adminOnly) && (scope !== undefined || /^(topic|sql)/.test(one.view)),
  );
  const shown = open.find((one) => one.view === view) ?? open[0];
  const main = useRef(/** @type {HTMLElement | null} */ (null));
  const name = query.get("name");
  useListener("keydown", focusSearch, document);
  useEffect(() => {
    document.title = `${name ?? shown.title} · ${caller.region} · Meridian`;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [shown, name]);
  const setScope = withValue((value) => {
    sessionStore.set("scope", value);
    choose(value);
  });
  const tab = (/** @type {(typeof VIEWS)[number]} */ one) =>
    html`<a href=${link(one.view)} aria-current=${one.view === (shown.under ?? shown.view) ? "page" : undefined}>${one.title}</a>`;
  return html`
    <header class="top">
      <a class="brand" href=${link("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${caller.region}</span></a>
      <nav aria-label="Views">${open.filter((one) => !one.under).map(tab)}</nav>
      <div class="tools">
        ${
          scopes.length > 1 &&
          html`
          <select aria-label="Tenant or namespace" value=${scope} onChange=${setScope}>
            ${scopes.map((one) => html`<option value=${one}>${one}</option>`)}
          </select>`
        }
        <${Theme} />
        ${caller.role !== null && html`<button class="quiet" onClick=${logOut}>Log out <bdi class="extra">${caller.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${main} tabindex="-1"><${shown.Page} key="${scope} ${name}" caller=${caller} scope=${scope} query=${query} /></main>`;
}

/** @returns {Promise<Caller>} */
async function loadCaller() {
  const [caller] = await Promise.all([request(`${CONSOLE}/caller`), listNodes()]);
  const { scope } = scopesOf(caller, sessionStore.get("scope"));
  // Prefetch, so that the nodes take their snapshots while the shell renders. Views report failures themselves.
  if (scope !== undefined) figures(scope, "").catch(() => {});
  return caller;
}

/** @param {{ logOut: () => void }} props */
function Session({ logOut }) {
  const caller = useLoad(loadCaller, []);
  return caller.data
    ? html`<${Frame} caller=${caller.data} logOut=${logOut} />`
    : html`<main><${LoadStatus} of=${caller} /></main>`;
}

function App() {
  /** The message on the login form; null while the form is hidden. */
  const [prompt, setPrompt] = useState(/** @type {string | null} */ (isSignOnResponse() ? "" : null));
  useListener("expired", (/** @type {CustomEvent<string>} */ { detail }) => {
    const remedy = isPasswordLogin() || sessionStore.get("usesSignOn") ? "Log in again" : "Enter a new token";
    const message = authorization() && `Your session has ended: ${detail}. ${remedy} to continue.`;
    setPrompt((old) => old ?? message);
  });
  const logOut = () => {
    clearCredentials();
    setPrompt("");
  };
  return html`
    <div class="banner"><${ServerState} /></div>
    ${prompt === null ? html`<${Session} logOut=${logOut} />` : html`<${Login} prompt=${prompt} onDone=${() => setPrompt(null)} />`}
    <${NewSecrets} />`;
}

document.documentElement.dataset.theme = localStore.get("theme");
render(html`<${App} />`, document.body);

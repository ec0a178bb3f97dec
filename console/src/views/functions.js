// A namespace's functions, drawn as one graph per pipeline.
/** @import { Graph } from "../lib/pipeline.js" */
/** @import { FunctionRow, NamespaceTabProps } from "../lib/types.js" */
import { ApiError } from "../lib/api.js";
import { counted } from "../lib/format.js";
import { listConnectors, listFunctions, loadTraffic } from "../lib/functions.js";
import { html } from "../lib/html.js";
import { FAST_POLL_MS, SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { pagesOf } from "../lib/pipeline.js";
import { amend } from "../lib/route.js";
import { LoadStatus, Notice, Search } from "../parts/bits.js";
import { FunctionGraph, functionLink } from "../parts/graph.js";

/** Without `rows` if the region has no worker. @param {string} namespace @returns {Promise<{ rows?: FunctionRow[] }>} */
async function load(namespace) {
  try {
    // The Connectors tab reports why they cannot be listed.
    const [functions, connectors] = await Promise.all([
      listFunctions(namespace),
      listConnectors(namespace).catch(() => []),
    ]);
    return { rows: [...functions, ...connectors.filter((row) => row.pipeline)] };
  } catch (error) {
    if (error instanceof ApiError && error.status === 501) return {};
    throw error;
  }
}

/** @param {FunctionRow} row @param {string} search */
function matches({ name, pipeline, inputs, patterns, output }, search) {
  const topics = [...inputs, ...patterns, output].map((topic) => topic?.split("/").at(-1));
  return [name, pipeline, ...topics].some((text) => text?.toLowerCase().includes(search.trim().toLowerCase()));
}

/** @param {string} namespace @param {FunctionRow} row */
export function problem(namespace, row) {
  const { error, lastError, running, stopped, parallelism } = row;
  const isDown = error && running + stopped < parallelism;
  if (!isDown && !lastError) return null;
  return html`
    <${Notice} tone=${isDown ? "bad" : "warn"}>
      <p class="clamped">${functionLink(namespace, row)}${isDown ? ` is not running: ${error}` : `, latest error: ${lastError}`}</p>
    <//>`;
}

/** @param {{ namespace: string, graphs: Graph[] }} props */
function Graphs({ namespace, graphs }) {
  const shown = graphs.flatMap((graph) => graph.functions);
  const traffic = useLoad(
    () => loadTraffic(shown),
    shown.map((one) => one.name),
    FAST_POLL_MS,
  ).data;
  const sections = graphs.map(
    ({ pipeline, functions, total }, at) => html`
    ${pipeline !== graphs[at - 1]?.pipeline && html`<h2 class="pipeline">${pipeline ? html`Pipeline <bdi>${pipeline}</bdi>` : "Without a pipeline"}</h2>`}
    ${functions.length < total && html`<${Notice} tone="idle">This page shows ${functions.length} of the graph's ${counted(total, "function")}.<//>`}
    <${FunctionGraph} namespace=${namespace} functions=${functions} traffic=${traffic} />
    ${functions.map((row) => problem(namespace, row))}`,
  );
  return html`<${LoadStatus} of=${{ data: traffic ?? {} }} />${sections}`;
}

/** @param {NamespaceTabProps} props */
export function Functions({ namespace, query }) {
  const loaded = useLoad(() => load(namespace), [namespace], SLOW_POLL_MS);
  const search = query.get("search") ?? "";
  if (!loaded.data) return html`<${LoadStatus} of=${loaded} />`;
  if (!loaded.data.rows) {
    return html`<p class="empty">Functions need a worker, and none is connected.
      ${" "}Install <code>meridian-worker</code> beside <code>meridian</code>, and start the server with <code>--worker</code>.</p>`;
  }
  const rows = loaded.data.rows.filter((row) => matches(row, search));
  const pages = pagesOf(rows);
  const page = Math.max(1, Math.min(parseInt(query.get("page") ?? "") || 1, pages.length));
  const empty = search
    ? "No function matches."
    : html`No functions yet. Deploy one with <code>meridian admin functions create</code>.`;
  return html`
    <header>
      <div class="tools"><${Search} label="Search functions" value=${search} /></div>
      <span class="dim">${counted(rows.length, rows.some((row) => row.type) ? "step" : "function")}. Dashed arrows lead to dead-letter topics.</span>
    </header>
    <${LoadStatus} of=${loaded} />
    ${rows.length ? html`<${Graphs} namespace=${namespace} graphs=${pages[page - 1]} />` : html`<p class="empty">${empty}</p>`}
    ${
      pages.length > 1 &&
      html`
      <footer>
        <span class="dim">Page ${page} of ${pages.length}</span>
        <button disabled=${page === 1} onClick=${() => amend({ page: `${page - 1}` })}>Previous</button>
        <button disabled=${page === pages.length} onClick=${() => amend({ page: `${page + 1}` })}>Next</button>
      </footer>`
    }`;
}

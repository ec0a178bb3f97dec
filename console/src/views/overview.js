// Whether data is safe, how much moves, and who is slow.
/** @import { ViewProps } from "../lib/types.js" */
/** @import { TopicRow } from "../lib/region.js" */
/** @import { Column } from "../parts/table.js" */
import { count, counted, rate, size } from "../lib/format.js";
import { html } from "../lib/html.js";
import { CALM_MS, LIVE_MS, useLoad } from "../lib/load.js";
import { History } from "../lib/rates.js";
import * as region from "../lib/region.js";
import { link } from "../lib/route.js";
import { addSums } from "../lib/sums.js";
import { Heading, Notice, Panel, Tile, Trouble, state, topicLink } from "../parts/bits.js";
import { Chart } from "../parts/chart.js";
import { RegionMap } from "../parts/map.js";
import { Table } from "../parts/table.js";

const SLOWEST = 8;
const DISK_SHARE_WARN = 0.9;

/** By scope; it outlasts a visit to another view. @type {Map<string, History>} */
const histories = new Map();

/** @type {Column<TopicRow>[]} */
const COLUMNS = [
  { title: "Topic", kind: "wide", cell: (row) => topicLink(row.name) },
  { title: "Slowest subscription", kind: "extra name", cell: (row) => row.sum?.slowest?.[1] },
  { title: "Consumers", kind: "number extra", cell: (row) => count(row.sum?.consumers ?? 0) },
  { title: "Backlog", kind: "number", cell: (row) => count(row.sum?.backlog ?? 0) },
];

/** @param {string} scope */
async function load(scope) {
  const { answers, gaps } = await region.figures(scope, `rank=backlog&limit=${SLOWEST}`);
  const [all, history] = [[...answers.values()], histories.get(scope) ?? new History()];
  histories.set(scope, history);
  history.add(Date.now(), answers);
  return {
    gaps,
    samples: history.samples,
    topicCount: all[0].topicCount,
    total: all.map((one) => one.total).reduce(addSums),
    throttled: [...new Set(all.flatMap((one) => one.throttled))],
    slowest: await region.largest(scope, answers, "backlog", SLOWEST),
  };
}

/**
 * @param {Awaited<ReturnType<typeof load>>} figures @param {Awaited<ReturnType<typeof region.lags>> | null} [lags]
 * @param {Awaited<ReturnType<typeof region.nodes>> | null} [nodes]
 */
function findings({ total, throttled }, lags, nodes) {
  /** Tone, words, and where to look. @type {[string, string, string][]} */
  const found = [];
  for (const { id, up, health } of nodes?.rows ?? []) {
    const full = health?.disk ? health.disk.usage / health.disk.limit : 0;
    if (!up) found.push(["bad", `Node ${id} is down.`, "nodes"]);
    if (full >= DISK_SHARE_WARN)
      found.push(["warn", `The disk of node ${id} is ${count(full * 100)} % full.`, "nodes"]);
  }
  const [lost, few] = [nodes?.ledgers("withoutCopies"), nodes?.ledgers("underReplicated")];
  if (lost) found.push(["bad", `${counted(lost, "ledger")} with entries that no node has.`, "nodes"]);
  if (few) found.push(["warn", `${counted(few, "ledger")} with too few copies.`, "nodes"]);
  for (const one of lags?.links ?? [])
    if (!one.isWell) found.push(["bad", `Region ${one.name}: ${one.state}.`, "regions"]);
  if (total.held)
    found.push(["warn", `Producers of ${counted(total.held, "topic")} wait for their receipts.`, "topics"]);
  const names = `${throttled.slice(0, 5).join(", ")}${throttled.length > 5 ? ", …" : ""}`;
  if (names) found.push(["warn", `A limit bites ${counted(throttled.length, "tenant")}: ${names}.`, "tenants"]);
  return found;
}

/** @param {ViewProps} props */
export function Overview({ caller, scope }) {
  const figures = useLoad(() => load(scope), [scope], LIVE_MS);
  const lags = useLoad(async () => (scope.includes("/") ? null : region.lags(scope)), [scope], CALM_MS);
  const nodes = useLoad(async () => (scope ? null : region.nodes()), [scope], CALM_MS);
  if (!figures.data) return html`<${Heading} title="Overview" /><${Trouble} of=${figures} />`;
  const { samples, total, topicCount, slowest, gaps } = figures.data;
  const found = findings(figures.data, lags.data, nodes.data);
  const isWhole = [figures, lags, nodes].every((one) => one.data !== undefined && !one.error) && !gaps.length;
  const up = nodes.data?.rows.filter((node) => node.up).length;
  return html`
    <${Heading} title="Overview" about="${scope && `${scope} in `}${scope ? "region" : "Region"} ${caller.region}, Meridian ${caller.version}">
      ${isWhole && !found.length && state("good", "Nothing needs attention")}
    <//>
    <${Trouble} of=${{ ...figures, error: figures.error ?? lags.error ?? nodes.error }} />
    ${found.map(([tone, words, view]) => html`<${Notice} tone=${tone}>${words} <a href=${link(view)}>See ${view}</a><//>`)}
    <div class="tiles">
      <${Tile} label="Topics" value=${count(topicCount)} about="${count(total.loaded)} loaded" />
      <${Tile} label="Producers" value=${count(total.producers)} />
      <${Tile} label="Consumers" value=${count(total.consumers)} about=${counted(total.subscriptions, "subscription")} />
      <${Tile} label="Stored" value=${size(total.stored)} about="in loaded topics" />
      ${nodes.data && html`<${Tile} label="Nodes up" value="${up} of ${nodes.data.rows.length}" />`}
      ${lags.data?.links.length ? html`<${Tile} label="Only here" value=${count(lags.data.onlyHere.messages)} about="not replicated yet" />` : null}
    </div>
    <div class="columns three">
      <${Chart} title="Messages a second" samples=${samples} format=${rate} lines=${[
        ["rateIn", "in"],
        ["rateOut", "out"],
      ]} />
      <${Chart} title="Bytes a second" samples=${samples} format=${size} lines=${[
        ["throughputIn", "in"],
        ["throughputOut", "out"],
      ]} />
      <${Chart} title="Backlog" samples=${samples} format=${rate} lines=${[["backlog", "entries"]]} />
    </div>
    <div class="columns">
      <${Panel} title="Largest backlogs" tools=${html`<a href=${link("topics", { order: "backlog" })}>More</a>`}>
        <${Table} columns=${COLUMNS} rows=${slowest} id=${(/** @type {TopicRow} */ row) => row.name} empty="No loaded topic has a backlog." />
      <//>
      ${
        lags.data?.links.length
          ? html`
        <${Panel} title="Regions" tools=${html`<a href=${link("regions")}>More</a>`}>
          <${RegionMap} own=${caller.region} links=${lags.data.links} />
        <//>`
          : null
      }
    </div>`;
}

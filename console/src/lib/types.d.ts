// The server's responses, as far as the pages read them.

export interface Caller {
  region: string;
  version: string;
  /** Null if authentication is disabled. */
  role: string | null;
  isOperator: boolean;
  tenants: string[];
  namespaces: string[];
}

/** Props of every view. `scope` is empty for the whole region, else `tenant` or `tenant/namespace`. */
export interface ViewProps {
  caller: Caller;
  scope: string;
  query: URLSearchParams;
}

export interface Nodes {
  here: number;
  nodes: { id: number; isUp: boolean }[];
}

export interface Gap {
  node: number;
  reason: string;
}

export interface Counts {
  loaded: number;
  rateIn: number;
  rateOut: number;
  throughputIn: number;
  throughputOut: number;
  messagesIn: number;
  messagesOut: number;
  bytesIn: number;
  bytesOut: number;
  stored: number;
  backlog: number;
  producers: number;
  consumers: number;
  subscriptions: number;
  held: number;
}

export interface Sum extends Counts {
  slowest: [number, string] | null;
  /** Counts in which partitions count once; fractional in a node's totals. Older nodes omit it. */
  distinct?: Record<"topics" | "producers" | "consumers" | "subscriptions", number>;
}

export type GroupKind = "subscription" | "kafka" | "share" | "queue" | "mqtt";

/** A reader of a topic that has a position. `backlog` is its lag in messages; null means unknown. */
export interface GroupRow {
  topic: string;
  name: string;
  kind: GroupKind;
  backlog: number | null;
  lagSeconds: number | null;
  unacked: number;
  rateOut: number;
  consumers: number;
  isBlocked: boolean;
}

/** A group on the `loaded` partitions of a topic. `partitions` is 0 for a non-partitioned topic. */
export interface NodeGroupRow extends GroupRow {
  backlog: number;
  partitions: number;
  loaded: number;
}

export interface GroupPage {
  subscriptions: NodeGroupRow[];
  hasMore: boolean;
}

export interface TopicGroups {
  groups: (Omit<GroupRow, "backlog" | "isBlocked"> & { lag: number | null })[] | null;
  errors: string[];
}

export interface Quota {
  limit: string;
  unit: string;
  value: number;
  used: number;
  near: boolean;
}

export interface Throttle {
  limit: string;
  owner: string;
  value: string;
  active: boolean;
  since: number;
  times: number;
  longestWaitMs: number;
  remedy: string;
}

export interface MemoryUse {
  usedBytes: number;
  limitBytes: number | null;
  restricted: boolean;
  kinds: Record<string, number>;
}

export interface Throttling {
  suspended: boolean;
  heldBytes: number;
  quotas: Quota[];
  throttles: Throttle[];
}

export interface Figures {
  takenAt: number;
  total: Sum;
  topics: Record<string, Sum>;
  throttled: string[];
  tenants: Record<string, { total: Sum; throttling: Throttling }>;
}

export interface Lag {
  messages: number;
  bytes: number;
  ageMs: number;
}

export interface Remote {
  isWell: boolean;
  state: string;
  advice: string | null;
  connection: { isUp: boolean; isNeeded: boolean; gateways?: { node: number; isUp: boolean }[] };
  lag: Lag;
  laggingTopics: (Lag & { name: string; trouble: string | null })[];
}

/** A namespace's primary region is `home`; null if all regions serve clients. */
export interface Primary {
  home: string | null;
  phase: string;
  to?: string;
  by?: string;
  changed_ms?: number;
  protected?: boolean;
  auto_failover?: AutoFailover;
}

export interface AutoFailover {
  state: "starting" | "on" | "pausing" | "paused";
  timeout_ms: number;
  max_loss_s?: number;
  voters: string[];
  standbys: Record<string, { state: "eligible" | "ineligible" | "barred"; reason?: string } | undefined>;
  last_election?: Election;
}

export interface Election {
  from: string;
  to: string;
  at_ms: number;
  silent_ms: number;
  votes: string[];
}

/** A reason against a switchover. */
export interface Obstacle {
  severity: "notice" | "outage" | "loss" | "blocked";
  what: string;
  remedy: string;
}

/** Whether a standby can take over now. It can if there is no blocker. */
export interface Verdict {
  standby: string;
  blockers: Obstacle[];
  warnings: Obstacle[];
  isBarred: boolean;
  rehearsal: { result: "passed" | "failed" | "inconclusive" } | null;
}

export interface Replicated {
  name: string;
  regions: string[];
  home: Primary | null;
  /** By standby region; empty unless this region is the primary. */
  obstacles?: Record<string, Obstacle[]>;
  /** One for each standby region. */
  verdicts?: Verdict[];
  /** This region is the primary, and the node that responded has no lease. */
  isFenced?: boolean;
}

export interface Lags {
  survey: { regions: Record<string, Remote>; onlyHere: { lag: Lag; unreplicatedNamespaces: number } };
  /** Messages per second from and to each region. */
  flows: Record<string, [number, number]>;
  namespaces: Replicated[];
  hasMore: boolean;
}

/** What stops a move. */
export interface Blocker {
  what: string;
  advice: string;
}

/** What a region that is unreachable may have and the new primary lacks: whatever followed these last entries. */
export interface PossibleLoss {
  region: string;
  lastHeardMs: number | null;
  topics: { topic: string; upTo: string | null; storedMs: number | null }[];
}

export interface Outcome {
  outcome: "would" | "moved" | "there" | "stays";
  steps?: string[];
  obstacles?: Blocker[];
  obstacle?: Blocker;
  missing?: PossibleLoss[];
  warnings?: string[];
  pauseMs?: number;
  redelivered?: number;
}

export interface Use {
  usage: number;
  limit: number;
}

export interface Health {
  version: string;
  connections: number;
  topics: number;
  cpu: Use;
  memory: Use;
  disk?: Use;
  disks?: Disk[];
  ledgers: Record<string, number>;
}

export interface Disk {
  id: string | null;
  path: string;
  state: "online" | "full" | "failed";
  freeBytes: number;
  sizeBytes: number;
  ledgers: number;
}

export interface Member {
  id: number;
  zone: string | null;
  up: boolean;
  draining: boolean;
  awaitsStop?: boolean;
  leaving?: boolean;
  notReady?: string | null;
  replacedBy?: number | null;
  role?: "all" | "broker" | "storage";
  metadata: string;
  bundles: number;
  shards?: { bundles: number }[];
  httpUrl: string;
}

export interface Client {
  address: string;
  connectedSince: string;
  clientVersion: string;
}

export interface Producer extends Client {
  producerName: string;
  accessMode: string;
  msgRateIn: number;
  msgThroughputIn: number;
}

export interface Consumer extends Client {
  consumerName: string;
  msgRateOut: number;
  unackedMessages: number;
  availablePermits: number;
  blockedConsumerOnUnackedMsgs: boolean;
  lastAckedTimestamp: number;
}

export interface Subscription {
  type: string | null;
  isDurable: boolean;
  isReplicated: boolean;
  msgBacklog: number;
  earliestMsgPublishTimeInBacklog?: number;
  subscriptionProperties?: Record<string, string>;
  msgDelayed: number;
  unackedMessages: number;
  msgRateOut: number;
  blockedSubscriptionOnUnackedMsgs: boolean;
  lastAckedTimestamp: number;
  consumers: Consumer[];
}

export interface Stats {
  msgRateIn: number;
  msgRateOut: number;
  msgThroughputIn: number;
  msgThroughputOut: number;
  msgInCounter: number;
  msgOutCounter: number;
  bytesInCounter: number;
  bytesOutCounter: number;
  storageSize: number;
  offloadedStorageSize: number;
  storageClass?: string;
  lastOffloadSuccessTimeStamp: number;
  lastOffloadFailureTimeStamp: number;
  backlogSize: number;
  oldestBacklogMessageAgeSeconds: number;
  publishingHeld?: string;
  publishers: Producer[];
  subscriptions: Record<string, Subscription>;
  replication: Record<string, { connected: boolean; replicationBacklog: number }>;
}

/** Props of a topic's tabs. `parts` lists its partitions, or only the topic if it has none. */
export interface TabProps {
  topic: string;
  parts: string[];
  stats: Stats;
  query: URLSearchParams;
  reload: () => void;
}

/** Props of a namespace's tabs. `namespace` is `tenant/namespace`. */
export interface NamespaceTabProps {
  caller: Caller;
  namespace: string;
  query: URLSearchParams;
}

export interface Ledger {
  ledgerId: number;
  entries: number;
  size: number;
  offloaded: boolean;
  bookkeeperDeleted?: boolean;
  underReplicated: boolean;
  metadata: string | null;
}

export interface Schema {
  version?: number;
  timestamp?: number;
  type: string;
  data: string;
  properties?: Record<string, string>;
}

export interface Message {
  index: number | null;
  key: string | null;
  isKeyBase64?: boolean;
  properties: Record<string, string>;
  eventTime: number | null;
  size: number;
  payload: string | null;
  hasBinaryKey: boolean;
}

export interface Entry {
  id: string;
  /** Of its first message. */
  offset: number;
  isKafka: boolean;
  publishTime: number;
  producer: string;
  schemaVersion: number | null;
  sealed: string | null;
  messages: Message[];
}

export interface Stretch {
  entries: Entry[];
  /** The number of positions in the page and the last of them, with those that transactions hide. Older nodes omit both. */
  covered?: number;
  lastId?: string | null;
  isCompacted?: boolean;
  hasMore: boolean;
}

/** `parallelism`, `running` and `stopped` count instances. */
/** A connector reports its lag in one of the two units, or in neither. */
export interface ConnectorLag {
  lagMessages?: number | null;
  lagBytes?: number | null;
}

export interface FunctionRow extends ConnectorLag {
  /** A connector's type. */
  type?: string;
  name: string;
  pipeline: string | null;
  runtime: string;
  inputs: string[];
  patterns: string[];
  output: string | null;
  deadLetterTopic: string | null;
  subscription: string;
  parallelism: number;
  running: number;
  stopped: number;
  failed: number;
  rate: number;
  /** The latest failure of a message. */
  lastError: string | null;
  /** Why an instance is not running. */
  error: string | null;
}

export interface FunctionException {
  exceptionString: string;
  timestampMs: number;
}

export interface FunctionInstance {
  instanceId: number;
  status: {
    running: boolean;
    error: string | null;
    numRestarts: number;
    numReceived: number;
    numSuccessfullyProcessed: number;
    numUserExceptions: number;
    numSystemExceptions: number;
    latestUserExceptions: FunctionException[] | null;
    latestSystemExceptions: FunctionException[] | null;
    averageLatency: number;
    lastInvocationTime: number;
    workerId: string | null;
  };
}

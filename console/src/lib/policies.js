// The policies that the console edits: their fields, their units, and their names in the admin API.
/** @import { Scale } from "./units.js" */
import { COUNT, DURATION, SIZE, formatQuantity, parseQuantity } from "./units.js";

/**
 * A field has `choices` (values and their labels), or is a number of `step`s on a `scale`. `off` is the word for a disabled
 * limit, followed by the API values that mean it; the first is the one to write. `key` is absent if the field is the whole policy.
 * @typedef {{ label: string, key?: string, choices?: [unknown, string][], scale?: Scale, step?: number,
 *   off?: [string, ...number[]] }} PolicyField
 */

/**
 * `namespace` and `topic` are the path segment of the policy, and its key in the response that lists all policies. `unset` is a
 * stored value that means "inherit". `quota` is the type of a backlog quota. `toBody` completes the edited value.
 * @typedef {{ title: string, about: string, fields: PolicyField[], namespace?: [string, string], topic?: [string, string],
 *   method?: string, unset?: unknown, quota?: string, isPerRegion?: boolean, deletesData?: boolean,
 *   toBody?: (value: any) => unknown }} Policy
 */

const [SECOND, MINUTE, MIB] = [1_000, 60_000, 2 ** 20];
/** @type {[string, ...number[]][]} */
const [NEGATIVE, ZERO, NOT_POSITIVE, NEVER] = [
  ["unlimited", -1],
  ["unlimited", 0],
  ["unlimited", -1, 0],
  ["never", 0],
];

/** @param {string} label @param {string} [key] @returns {PolicyField} */
const flag = (label, key) => ({
  label,
  key,
  choices: [
    [true, "enabled"],
    [false, "disabled"],
  ],
});

/** @param {string} messages @param {string} bytes @returns {PolicyField[]} */
const rates = (messages, bytes) => [
  { label: "Messages", key: messages, scale: COUNT, off: NOT_POSITIVE },
  { label: "Bytes", key: bytes, scale: SIZE, off: NOT_POSITIVE },
];

/** @param {string} title @param {string} about @param {string} path @param {string} [key] @returns {Policy} */
const dispatchRate = (title, about, path, key = path) => ({
  title,
  about,
  namespace: [path, key],
  topic: [path, path],
  isPerRegion: true,
  fields: [
    ...rates("dispatchThrottlingRateInMsg", "dispatchThrottlingRateInByte"),
    { label: "Period", key: "ratePeriodInSecond", scale: DURATION, step: SECOND },
  ],
});

/** @param {string} title @param {string} quota @param {PolicyField} limit @returns {Policy} */
const backlogQuota = (title, quota, limit) => ({
  title,
  about: "Applies to the slowest subscription. It must be below the retention limit.",
  namespace: ["backlogQuota", "backlog_quota_map"],
  topic: ["backlogQuota", "backLogQuotaMap"],
  quota,
  deletesData: true,
  fields: [
    limit,
    {
      label: "When exceeded",
      key: "policy",
      choices: [
        ["producer_request_hold", "block producers"],
        ["producer_exception", "reject producers"],
        ["consumer_backlog_eviction", "drop the oldest messages"],
      ],
    },
  ],
  toBody: (value) => ({ policy: value.policy, [String(limit.key)]: value[String(limit.key)] }),
});

/** @param {string} title @param {string} about @param {[string, string]} namespace @param {[string, string]} [topic] @returns {Policy} */
const maximum = (title, about, namespace, topic) => ({
  title,
  about,
  namespace,
  topic,
  fields: [{ label: "Maximum", scale: COUNT, off: ZERO }],
});

const STRATEGIES = ["BACKWARD", "FORWARD", "FULL"].flatMap((name) => [name, `${name}_TRANSITIVE`]);

/** By section. @type {Record<string, Policy[]>} */
export const POLICIES = {
  Storage: [
    {
      title: "Retention",
      about: "Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",
      namespace: ["retention", "retention_policies"],
      topic: ["retention", "retentionPolicies"],
      deletesData: true,
      fields: [
        { label: "Time", key: "retentionTimeInMinutes", scale: DURATION, step: MINUTE, off: NEGATIVE },
        { label: "Size", key: "retentionSizeInMB", scale: SIZE, step: MIB, off: NEGATIVE },
      ],
    },
    {
      title: "Message TTL",
      about: "Unacknowledged messages expire after this time.",
      namespace: ["messageTTL", "message_ttl_in_seconds"],
      topic: ["messageTTL", "messageTTLInSeconds"],
      deletesData: true,
      fields: [{ label: "Expire after", scale: DURATION, step: SECOND, off: NEVER }],
    },
    backlogQuota("Backlog size quota", "destination_storage", {
      label: "Size",
      key: "limitSize",
      scale: SIZE,
      off: NEGATIVE,
    }),
    backlogQuota("Backlog age quota", "message_age", {
      label: "Age",
      key: "limitTime",
      scale: DURATION,
      step: SECOND,
      off: NEGATIVE,
    }),
    {
      title: "Deduplication",
      about: "A message that its producer resends is stored once.",
      namespace: ["deduplication", "deduplicationEnabled"],
      topic: ["deduplicationEnabled", "deduplicationEnabled"],
      fields: [flag("State")],
    },
    {
      title: "Storage class",
      about: "The object store costs less than the disks, and a publish takes several hundred milliseconds.",
      namespace: ["storageClass", "storageClass"],
      topic: ["storageClass", "storageClass"],
      fields: [{ label: "Class", choices: ["disk", "object"].map((name) => [name, name]) }],
    },
    {
      title: "Write caching",
      about: "Messages are acknowledged before their fsync. A power loss can lose the newest ones.",
      namespace: ["writeCaching", "writeCaching"],
      fields: [flag("State")],
    },
    {
      title: "Compaction threshold",
      about: "A topic is compacted when it has grown by this size.",
      namespace: ["compactionThreshold", "compaction_threshold"],
      topic: ["compactionThreshold", "compactionThreshold"],
      fields: [{ label: "Size", scale: SIZE, off: NEVER }],
    },
    {
      title: "Subscription expiry",
      about: "A subscription without consumers is deleted, with its backlog, after this time.",
      namespace: ["subscriptionExpirationTime", "subscription_expiration_time_minutes"],
      topic: ["subscriptionExpirationTime", "subscriptionExpirationTimeInMinutes"],
      deletesData: true,
      fields: [{ label: "Expire after", scale: DURATION, step: MINUTE, off: NEVER }],
    },
  ],
  Rates: [
    {
      title: "Publish rate",
      about: "Per second, for each topic or partition.",
      namespace: ["publishRate", "publishMaxMessageRate"],
      topic: ["publishRate", "publishRate"],
      isPerRegion: true,
      fields: rates("publishThrottlingRateInMsg", "publishThrottlingRateInByte"),
    },
    dispatchRate(
      "Dispatch rate",
      "Delivery from each topic or partition to all consumers.",
      "dispatchRate",
      "topicDispatchRate",
    ),
    dispatchRate("Subscription dispatch rate", "Delivery to each subscription.", "subscriptionDispatchRate"),
    dispatchRate("Replication rate", "Replication to each other region.", "replicatorDispatchRate"),
  ],
  Limits: [
    maximum("Topics", "Per namespace.", ["maxTopicsPerNamespace", "max_topics_per_namespace"]),
    maximum(
      "Producers",
      "Per topic or partition.",
      ["maxProducersPerTopic", "max_producers_per_topic"],
      ["maxProducers", "maxProducerPerTopic"],
    ),
    maximum(
      "Consumers",
      "Per topic or partition.",
      ["maxConsumersPerTopic", "max_consumers_per_topic"],
      ["maxConsumers", "maxConsumerPerTopic"],
    ),
    maximum(
      "Subscriptions",
      "Per topic.",
      ["maxSubscriptionsPerTopic", "max_subscriptions_per_topic"],
      ["maxSubscriptionsPerTopic", "maxSubscriptionsPerTopic"],
    ),
    maximum(
      "Unacknowledged messages",
      "Per consumer of a shared subscription. Delivery pauses at this limit.",
      ["maxUnackedMessagesPerConsumer", "max_unacked_messages_per_consumer"],
      ["maxUnackedMessagesOnConsumer", "maxUnackedMessagesOnConsumer"],
    ),
    {
      title: "Message size",
      about: "Larger messages are rejected. The region's limit always applies.",
      topic: ["maxMessageSize", "maxMessageSize"],
      fields: [{ label: "Maximum", scale: SIZE, off: ZERO }],
    },
  ],
  "Schemas and automatic creation": [
    {
      title: "Schema compatibility",
      about: "The check that a new schema version must pass.",
      namespace: ["schemaCompatibilityStrategy", "schema_compatibility_strategy"],
      topic: ["schemaCompatibilityStrategy", "schemaCompatibilityStrategy"],
      method: "PUT",
      unset: "UNDEFINED",
      fields: [
        {
          label: "Strategy",
          choices: [...STRATEGIES, "ALWAYS_COMPATIBLE", "ALWAYS_INCOMPATIBLE"].map((name) => [name, name]),
        },
      ],
    },
    {
      title: "Schema enforcement",
      about: "A topic that has a schema rejects producers without one.",
      namespace: ["schemaValidationEnforced", "schema_validation_enforced"],
      topic: ["schemaValidationEnforced", "schemaValidationEnforced"],
      unset: false,
      fields: [flag("State")],
    },
    {
      title: "Automatic topic creation",
      about: "The first producer or consumer creates its topic.",
      namespace: ["autoTopicCreation", "autoTopicCreationOverride"],
      fields: [
        flag("State", "allowAutoTopicCreation"),
        { label: "Partitions", key: "defaultNumPartitions", scale: COUNT, off: ["none", 0] },
      ],
      toBody: ({ allowAutoTopicCreation, defaultNumPartitions }) => ({
        allowAutoTopicCreation,
        ...(defaultNumPartitions
          ? { topicType: "partitioned", defaultNumPartitions }
          : { topicType: "non-partitioned" }),
      }),
    },
    {
      title: "Automatic subscription creation",
      about: "The first consumer creates its subscription.",
      namespace: ["autoSubscriptionCreation", "autoSubscriptionCreationOverride"],
      topic: ["autoSubscriptionCreation", "autoSubscriptionCreationOverride"],
      fields: [flag("State", "allowAutoSubscriptionCreation")],
    },
  ],
};

/** The text of one field of a policy's value. @param {PolicyField} field @param {any} policyValue */
export function formatField({ key, choices, scale = COUNT, step = 1, off }, policyValue) {
  const value = key ? policyValue?.[key] : policyValue;
  if (choices) return choices.find(([choice]) => choice === value)?.[1] ?? String(value);
  if (off && (!(value >= 0) || off.includes(value))) return off[0];
  return formatQuantity(typeof value === "bigint" ? value * BigInt(step) : value * step, scale);
}

/** @param {PolicyField} field @param {string} text */
function parseField({ label, choices, scale = COUNT, step, off }, text) {
  if (choices) return choices.find(([, name]) => name === text)?.[0];
  if (off && [off[0], "-1"].includes(text.trim().toLowerCase())) return off[1];
  try {
    return parseQuantity(text, scale, step);
  } catch (error) {
    throw new Error(`${label}: ${/** @type {Error} */ (error).message}`, { cause: error });
  }
}

/**
 * The request body for the texts of a form that was filled from `shown`. All fields but the edited ones keep their `current` value.
 * @param {Policy} policy @param {string[]} texts @param {any} shown @param {any} current
 */
export function policyBody({ fields, toBody = (value) => value }, texts, shown, current) {
  const values = fields.map((field, index) => {
    const isEdited = texts[index].trim() !== formatField(field, shown);
    const kept = isEdited ? undefined : field.key ? current?.[field.key] : current;
    return [field.key, kept ?? parseField(field, texts[index])];
  });
  return toBody(fields[0].key ? { ...current, ...Object.fromEntries(values) } : values[0][1]);
}

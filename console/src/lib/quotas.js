// A tenant's quotas as form fields. They are those of `meridian admin tenants update --quota`.
/** @import { Scale } from "./units.js" */
import { COUNT, DURATION, SIZE, formatQuantity, parseQuantity } from "./units.js";

/**
 * `half` is the field within a rate. `step` is the stored unit. For a quota without `allowsZero`, the server takes 0 as no limit.
 * @typedef {{ label: string, key: string, half?: string, scale: Scale, step?: number, allowsZero?: boolean }} QuotaField
 * @typedef {Record<string, any>} TenantRecord
 */

/** @param {string} label @param {string} key @param {string} prefix @returns {QuotaField[]} */
const rates = (label, key, prefix) => [
  { label: `${label}, messages/s`, key, half: `${prefix}ThrottlingRateInMsg`, scale: COUNT },
  { label: `${label}, bytes/s`, key, half: `${prefix}ThrottlingRateInByte`, scale: SIZE },
];

/** @type {QuotaField[]} */
export const MAIN_QUOTAS = [
  ...rates("Publish", "publishRate", "publish"),
  ...rates("Dispatch", "dispatchRate", "dispatch"),
  { label: "Topics and partitions", key: "maxTopics", scale: COUNT, allowsZero: true },
  { label: "Storage", key: "maxStoredBytes", scale: SIZE },
  { label: "Connections", key: "maxConnections", scale: COUNT, allowsZero: true },
  { label: "Memory per node", key: "maxMemoryBytes", scale: SIZE },
];

/** @type {QuotaField[]} */
export const OTHER_QUOTAS = [
  { label: "Producers", key: "maxProducers", scale: COUNT, allowsZero: true },
  { label: "Consumers", key: "maxConsumers", scale: COUNT, allowsZero: true },
  ...rates("Each producer", "producerPublishRate", "publish"),
  ...rates("Replication", "replicationRate", "dispatch"),
  { label: "Burst allowance", key: "publishBurstSeconds", scale: DURATION, step: 1_000 },
  { label: "Message size", key: "maxMessageSize", scale: SIZE },
  { label: "Subscriptions per topic", key: "maxSubscriptionsPerTopic", scale: COUNT },
  { label: "Unacked per subscription", key: "maxUnackedMessagesPerSubscription", scale: COUNT },
  { label: "Lookups/s", key: "lookupRate", scale: COUNT },
  { label: "Connects/s", key: "connectionRate", scale: COUNT },
  { label: "Admin requests/s", key: "adminRate", scale: COUNT },
  { label: "Share weight", key: "shareWeight", scale: COUNT },
  { label: "Users", key: "maxUsers", scale: COUNT },
  { label: "ACLs", key: "maxAcls", scale: COUNT },
  { label: "Function CPU, millicores", key: "maxFunctionCpuMillis", scale: COUNT },
  { label: "Function memory", key: "maxFunctionMemoryBytes", scale: SIZE },
  { label: "SQL memory", key: "maxSqlMemoryBytes", scale: SIZE },
  { label: "SQL time", key: "maxSqlSeconds", scale: DURATION, step: 1_000 },
  { label: "SQL queries at once", key: "maxSqlQueries", scale: COUNT },
];

/** Empty if the quota is not set. @param {TenantRecord} record @param {QuotaField} field */
export function quotaText(record, { key, half, scale, step }) {
  const value = half ? record[key]?.[half] : record[key];
  if (!(value >= (half ? 1 : 0))) return "";
  return formatQuantity(step ? Number(value) * step : value, scale);
}

/** Null lifts the quota. @param {string} text @param {QuotaField} field */
function parseQuota(text, { label, scale, step, allowsZero }) {
  if (!text) return null;
  try {
    const value = parseQuantity(text, scale, step);
    if (!value && !allowsZero) throw new Error("0 is too small. Clear the field to remove the quota.");
    return value;
  } catch (error) {
    throw new Error(`${label}: ${/** @type {Error} */ (error).message}`, { cause: error });
  }
}

/**
 * The `latest` record with the fields that the user changed in a form that showed `shown`.
 * @param {TenantRecord} latest @param {TenantRecord} shown @param {(label: string) => string} textOf
 */
export function withQuotas(latest, shown, textOf) {
  const record = { ...latest };
  for (const field of [...MAIN_QUOTAS, ...OTHER_QUOTAS]) {
    const text = textOf(field.label).trim();
    if (text === quotaText(shown, field)) continue;
    const value = parseQuota(text, field);
    record[field.key] = field.half ? { ...record[field.key], [field.half]: value ?? -1 } : value;
  }
  return record;
}

// Names of topics and subscriptions, and the paths that they become.

/** A name may come without its domain. @param {string} name */
export function splitTopic(name) {
  const [, domain = "persistent", tenant, namespace, local] =
    /^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(name) ?? [];
  return local ? { domain, tenant, namespace, local, full: `${domain}://${tenant}/${namespace}/${local}` } : null;
}

/** `domain/tenant/namespace/topic`, encoded. @param {string} name */
export function topicPath(name) {
  const topic = splitTopic(name);
  if (!topic) throw new Error(`“${name}” is no name of a topic: write tenant/namespace/topic.`);
  const words = [topic.domain, topic.tenant, topic.namespace, topic.local];
  // Browsers resolve these however they are encoded, and would ask about something else.
  if (words.some((word) => word === "." || word === "..")) {
    throw new Error(`A browser cannot ask about “${name}”: use meridian admin topics.`);
  }
  return words.map(encodeURIComponent).join("/");
}

/** The admin API decodes these twice. @param {string} name */
export const subscriptionWord = (name) => encodeURIComponent(encodeURIComponent(name).replaceAll(".", "%2E"));

/** @param {string} topic @param {string} name */
export const subscriptionPath = (topic, name) => `admin/v2/${topicPath(topic)}/subscription/${subscriptionWord(name)}`;

/** The topic of a partition; any other as it is. @param {string} name */
export const wholeTopic = (name) => name.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/, "");

/** What follows a path of the console for a scope. @param {string} scope */
export const scopePath = (scope) => scope && `/${scope.split("/").map(encodeURIComponent).join("/")}`;

/** In the order of the server's lists. @param {{ name: string }} a @param {{ name: string }} b */
export const nameOrder = (a, b) => Number(a.name > b.name) - Number(a.name < b.name);

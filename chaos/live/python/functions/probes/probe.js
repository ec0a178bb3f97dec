// Makes every host call, for sdks.py.

/** @type {import("./sdk/types.js").Handler<import("./sdk/types.js").Window>} */
export async function processWindow(window, context) {
  for (const message of window.messages) {
    if (message.key === "panic") throw new Error("on purpose");
    if (message.key === "oversized") context.put("large", new Uint8Array(2 << 20));
    context.publish({ ...message, topic: `${message.topic}-copy`, deliverAt: message.publishTime });
    context.ack(message.topic, message.id);
    const schema = context.schema(message);
    if (schema) context.put("schema", JSON.stringify(schema));
  }
  context.put("new", context.get("old") ?? "");
  context.delete("old");
  context.metric("sum", context.increment("count", -7) + context.counter("count"));
  context.log("warn", JSON.stringify(context.info));
  console.log("printed");
  return `${window.start} ${window.end} ${context.secret("word")}`;
}

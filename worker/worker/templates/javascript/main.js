// Converts text to upper case, and counts the messages.

/** @type {import("./sdk/types.js").Handler} */
export function process(message, context) {
  context.increment("messages");
  const text = message.text();
  if (!text) throw new Error("the message is empty");
  return text.toUpperCase() + (context.config("suffix") ?? "");
}

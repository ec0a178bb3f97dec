"""Converts text to upper case, and counts the messages."""

from meridian_function import Context, Message


def process(message: Message, context: Context) -> str:
    context.increment("messages")
    if not message.value:
        raise ValueError("the message is empty")
    return message.text().upper() + str(context.config("suffix", ""))

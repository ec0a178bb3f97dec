"""Functions with schemas and with a SerDe."""

from pulsar import Context, Function, SerDe
from pulsar.schema import Integer, Record, String


class Order(Record):  # type: ignore[misc]
    item = String()
    quantity = Integer()


class Csv(SerDe):  # type: ignore[misc]
    def serialize(self, input: Order) -> bytes:
        return f"{input.item},{input.quantity}".encode()

    def deserialize(self, input_bytes: bytes) -> Order:
        item, quantity = input_bytes.decode().split(",")
        return Order(item=item, quantity=int(quantity))


class Double(Function):  # type: ignore[misc]
    def process(self, input: Order, context: Context) -> Order:
        return Order(item=input.item, quantity=input.quantity * 2)

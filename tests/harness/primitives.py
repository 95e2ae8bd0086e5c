"""The primitive types of Kafka's protocol, from bytes and to bytes."""

import itertools
import struct


class Reader:
    """Reads Kafka's primitive types from bytes."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, size):
        chunk = self.data[self.at : self.at + size]
        if len(chunk) < size:
            raise ValueError(f"the answer ends {size - len(chunk)} bytes early")
        self.at += size
        return chunk

    def number(self, code):
        return struct.unpack(">" + code, self.take(struct.calcsize(code)))[0]

    def i8(self):
        return self.number("b")

    def i16(self):
        return self.number("h")

    def i32(self):
        return self.number("i")

    def i64(self):
        return self.number("q")

    def string(self):
        size = self.i16()
        return None if size < 0 else self.take(size).decode()

    def array(self, item):
        return [item() for _ in range(max(self.i32(), 0))]

    def compact_numbers(self):
        return self.compact_array(self.i32)

    def uvarint(self):
        value = 0
        for shift in itertools.count(0, 7):
            byte = self.take(1)[0]
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value

    def compact_string(self):
        size = self.uvarint() - 1
        return None if size < 0 else self.take(size).decode()

    def compact_array(self, item):
        return [item() for _ in range(max(self.uvarint() - 1, 0))]

    def tags(self):
        fields = {}
        for _ in range(self.uvarint()):
            tag = self.uvarint()
            fields[tag] = self.take(self.uvarint())
        return fields


def string(text):
    return struct.pack(">h", -1) if text is None else struct.pack(">h", len(text.encode())) + text.encode()


def uvarint(value):
    out = bytearray()
    while value >= 0x80:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    return bytes(out + bytes([value]))


def compact_string(text):
    return uvarint(0) if text is None else uvarint(len(text.encode()) + 1) + text.encode()


def compact_array(items):
    """Items that are bytes already; None is Kafka's null array."""
    return uvarint(0) if items is None else uvarint(len(items) + 1) + b"".join(items)

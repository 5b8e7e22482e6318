/** Requests of the benchmarks as protobuf bytes. */

export function putRequest(key: string, valueBytes: number): Uint8Array {
  return Buffer.concat([field(1, Buffer.from(key)), field(2, Buffer.alloc(valueBytes, "x"))]);
}

export function rangeRequest(key: string): Uint8Array {
  return field(1, Buffer.from(key));
}

function varint(value: bigint): Buffer {
  const bytes: number[] = [];
  let left = value;
  for (; left > 127n; left >>= 7n) bytes.push(Number(left & 127n) | 128);
  return Buffer.of(...bytes, Number(left));
}

function field(number: number, value: Buffer): Buffer {
  return Buffer.concat([Buffer.of((number << 3) | 2), varint(BigInt(value.length)), value]);
}

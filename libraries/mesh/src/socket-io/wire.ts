/**
 * Turns the adapter's messages into bytes for the mesh, and back.
 *
 * A message is JSON, because that is what Socket.IO's clients get: `toJSON` is called, and functions are left out. The
 * mesh limits the size of what it carries, so a long message is cut into parts. One publisher's parts arrive in order.
 */

import { randomBytes } from "node:crypto";

const ID_BYTES = 16;
/** A part begins with its sender's id, the number of its message, its index, and the number of parts. */
const HEADER_BYTES = ID_BYTES + 12;
const PART_BYTES = 256 << 10;

export class Wire {
  /** Identifies one Socket.IO server. It is random, so it can also mark a placeholder that no client can forge. */
  readonly id: string;
  /** For each sender, the parts of its current message that have arrived. */
  private readonly partial = new Map<string, { readonly number: number; readonly parts: Buffer[] }>();
  private lastNumber = 0;

  constructor(id: string = randomBytes(ID_BYTES / 2).toString("hex")) {
    this.id = id;
  }

  /**
   * Encodes a message, and returns the parts to publish.
   * @param isForClients - Whether binary data, dates, NaN and the like keep their types, so that Socket.IO's parser can
   *   encode them as it does on the sending instance.
   * @throws TypeError or RangeError for a value that JSON cannot express, such as a BigInt or a cycle.
   */
  encode(message: object, isForClients: boolean): readonly Buffer[] {
    const binaries: Uint8Array[] = [];
    const json = Buffer.from(`${JSON.stringify(isForClients ? this.replace(message, binaries) : message)}\n`);
    const body = binaries.length === 0 ? json : Buffer.concat([json, ...binaries]);
    const count = Math.ceil(body.length / PART_BYTES);
    const number = ++this.lastNumber >>> 0;
    return Array.from({ length: count }, (_, index) => {
      const header = Buffer.alloc(HEADER_BYTES, this.id);
      for (const [at, field] of [number, index, count].entries()) header.writeUInt32BE(field, ID_BYTES + 4 * at);
      return Buffer.concat([header, body.subarray(index * PART_BYTES, (index + 1) * PART_BYTES)]);
    });
  }

  /** Takes in a part. Returns the message if that was its last part, and if another server has sent it. */
  decode(bytes: Uint8Array): { readonly from: string; readonly message: unknown } | undefined {
    const part = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const from = part.toString("latin1", 0, ID_BYTES);
    const field = (at: number): number => part.readUInt32BE(ID_BYTES + 4 * at);
    const [number, index, count] = [field(0), field(1), field(2)];
    const earlier = this.partial.get(from);
    const parts = earlier?.number === number ? earlier.parts : [];
    this.partial.delete(from);
    // Earlier parts are lacking if this server has started in the middle of the message, or the mesh has missed them.
    if (from === this.id || parts.length !== index) return undefined;
    if (parts.push(part.subarray(HEADER_BYTES)) < count) return void this.partial.set(from, { number, parts });
    return { from, message: parse(from, count === 1 ? parts[0]! : Buffer.concat(parts)) };
  }

  /** Drops the incomplete messages, except those whose senders `isKept` accepts. */
  forget(isKept: (sender: string) => boolean): void {
    for (const sender of this.partial.keys()) if (!isKept(sender)) this.partial.delete(sender);
  }

  /** Copies a value as JSON would see it, but with placeholders for what JSON lacks. Binary data goes to `binaries`. */
  private replace(value: unknown, binaries: Uint8Array[], isConverted = false): unknown {
    if (typeof value === "function") return undefined;
    if (typeof value === "number" && !Number.isFinite(value)) return { [this.id]: { number: String(value) } };
    if (typeof value !== "object" || value === null) return value;
    if (value instanceof Date) return { [this.id]: { time: String(value.getTime()) } };
    if (value instanceof ArrayBuffer) return this.replace(new Uint8Array(value), binaries);
    if (ArrayBuffer.isView(value)) {
      binaries.push(new Uint8Array(value.buffer, value.byteOffset, value.byteLength));
      return { [this.id]: { bytes: value.byteLength } };
    }
    if (!isConverted && "toJSON" in value && typeof value.toJSON === "function") {
      return this.replace(value.toJSON(), binaries, true);
    }
    if (Array.isArray(value)) return value.map((each) => this.replace(each, binaries));
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, this.replace(each, binaries)]));
  }
}

type Placeholder = { readonly number: string } | { readonly time: string } | { readonly bytes: number };

/** Parses a body, which is a line of JSON followed by the binary data in the order of its placeholders. */
function parse(sender: string, body: Buffer): unknown {
  let at = body.indexOf("\n") + 1;
  const json = body.toString("utf8", 0, at);
  if (!json.includes(sender)) return JSON.parse(json);
  return JSON.parse(json, (_key, value: Record<string, Placeholder | undefined> | null) => {
    const placeholder = value?.[sender];
    if (placeholder === undefined) return value;
    if ("number" in placeholder) return Number(placeholder.number);
    return "time" in placeholder ? new Date(Number(placeholder.time)) : body.subarray(at, (at += placeholder.bytes));
  });
}

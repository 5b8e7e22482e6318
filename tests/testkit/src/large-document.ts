/** Builds and stores a large Yjs update. Applying it takes a node much memory, and cannot be split into steps. */

import { once } from "node:events";

import { WebSocket } from "ws";

const [SYNC, UPDATE] = [0, 2];
const KEYS = Array.from({ length: 10 }, (_, key) => `k${key}`);
const CLIENT = 1_000_000;

/**
 * Builds a Yjs update with an array of `count` maps, each with ten numbers. 45,000 maps take about 7 MB encoded, and
 * 200 MB in an open document.
 */
export function manyMaps(count: number): Uint8Array {
  const structs = 1 + KEYS.length;
  const parts = [encoded([1, count * structs, CLIENT, 0])];
  for (let clock = 0; clock < count * structs; clock += structs) {
    // Encode one map. The first is inserted into the root array, and each later one after its predecessor.
    if (clock === 0) parts.push(encoded([0x07, 1, "rows", 1]));
    else parts.push(Uint8Array.of(0x87), encoded([CLIENT, clock - structs, 1]));
    // Encode the map's entries, each of which holds one integer.
    parts.push(encoded(KEYS.flatMap((key) => [0x28, 0, CLIENT, clock, key, 1, 125, 42])));
  }
  // The update ends with an empty delete set.
  return Buffer.concat([...parts, Uint8Array.of(0)]);
}

/**
 * Sends an update as y-websocket does. Unlike `quorate documents import` it has no deadline, and the update keeps its
 * ids. Resolves to "" when the node has stored it, or to the reason why it has closed the connection.
 * @param http - `host:port` of the node.
 */
export async function storeUpdate(http: string, name: string, update: Uint8Array): Promise<string> {
  const socket = new WebSocket(`ws://${http}/documents/${name}`);
  await once(socket, "open");
  socket.send(Buffer.concat([encoded([SYNC, UPDATE, update.length]), update]));
  return new Promise<string>((resolve) => {
    // The node broadcasts an update to all clients once it is stored, so the echo serves as the acknowledgement.
    socket.on("message", ({ length }: Buffer) => length > update.length && resolve(""));
    socket.on("close", (code, reason) => resolve(`${code} ${reason.toString()}`));
  }).finally(() => socket.terminate());
}

/** Numbers and short texts as Yjs encodes them. */
function encoded(values: readonly (number | string)[]): Uint8Array {
  const bytes: number[] = [];
  for (let value of values) {
    if (typeof value === "string") bytes.push(value.length, ...Buffer.from(value));
    else {
      for (; value > 127; value >>>= 7) bytes.push(128 | (value & 127));
      bytes.push(value);
    }
  }
  return Uint8Array.from(bytes);
}

/**
 * Seed inputs for the fuzzer: valid HTTP requests, WebSocket sessions and DNS queries. JSON bodies also come in
 * variants that contain unexpected values.
 */

import type { Session } from "./bytes.ts";

/**
 * Unexpected values to substitute into JSON bodies. They are needed because input with flipped bits rarely gets past
 * the JSON parser.
 */
const ODD = [null, -1, 2 ** 53, 1e308, "", "0x", "0x" + "f".repeat(64), "\0", [], {}, [[[]]], true];

const SESSION = "0".repeat(32);

/** Calls of the lock service, by their names. */
const LOCK_CALLS = {
  begin: {},
  keepAlive: { session: SESSION, epoch: 1, seen: 0, leftMs: 1000 },
  open: { session: SESSION, handle: 1, path: "/fuzz", create: "may", lockDelayMs: 10 },
  set: { session: SESSION, handle: 1, sequence: 1, contents: "eA==", generation: 1 },
  acquire: { session: SESSION, handle: 1, sequence: 2, mode: "shared", isPatient: false },
  get: { path: "/fuzz" },
  list: { path: "/" },
  check: { sequencer: "/fuzz:1:1:exclusive" },
};

const ACCOUNT = `0x${"1".repeat(40)}`;

const ETHEREUM_CALLS: readonly (readonly [method: string, ...params: unknown[]])[] = [
  ["eth_blockNumber"],
  ["eth_getBlockByNumber", "latest", true],
  ["eth_getBalance", ACCOUNT, "pending"],
  ["eth_getProof", ACCOUNT, ["0x0"], "latest"],
  ["eth_call", { to: ACCOUNT, data: "0x60006000", gas: "0xffff" }, "latest"],
  // An infinite loop, which runs until the gas limit.
  ["eth_call", { data: "0x5b600056" }, "latest"],
  ["eth_estimateGas", { to: ACCOUNT, value: "0x0" }],
  ["eth_feeHistory", "0x4", "latest", [10, 50]],
  ["eth_getLogs", { fromBlock: "0x0", toBlock: "latest", topics: [null, []] }],
  ["eth_newFilter", { address: ACCOUNT }],
  ["eth_sendRawTransaction", `0x02f8${"80".repeat(60)}`],
  ["debug_traceTransaction", `0x${"2".repeat(64)}`, {}],
];

/** Sessions for a node's HTTP port: calls of the lock service (also over WebSocket). */
export function serviceSessions(): readonly Session[] {
  const posts = Object.entries(LOCK_CALLS).flatMap(([name, body]) =>
    variations(body).map((each) => [post(`/chubby/v1/${name}`, each)]),
  );
  const frames = Object.entries(LOCK_CALLS).flatMap(([name, body]) => {
    return variations([1, name, body]).map((each) => {
      return [upgrade("/chubby/v1"), frame("text", Buffer.from(JSON.stringify(each)))];
    });
  });
  return [...posts, ...frames];
}

/** JSON-RPC over HTTP and over WebSocket. */
export function ethereumSessions(): readonly Session[] {
  const bodies = ETHEREUM_CALLS.flatMap(([method, ...params]) =>
    variations(params).map((each) => ({ jsonrpc: "2.0", id: 1, method, params: each })),
  );
  return bodies.flatMap((body, i) => {
    const batch = [body, bodies[(i + 7) % bodies.length]!];
    const frames = [upgrade("/"), frame("text", Buffer.from(JSON.stringify(body)))];
    return [[post("/", body)], [post("/", batch)], frames];
  });
}

/** Shared documents, as y-websocket sends them: synchronisation, an edit, a cursor. */
export function documentSessions(): readonly Session[] {
  const update = Buffer.from("\x01\x01\x01\0\x04\x01\x04text\x02hi\0", "latin1");
  const state = Buffer.from('\x01\x01\x01\x07{"a":1}', "latin1");
  const messages = [
    Buffer.from([0, 0, 1, 0]),
    Buffer.concat([Buffer.from([0, 1, update.length]), update]),
    Buffer.concat([Buffer.from([0, 2, update.length]), update]),
    Buffer.concat([Buffer.from([1, state.length]), state]),
  ];
  const frames = messages.map((message) => frame("binary", message));
  return [
    [upgrade("/documents/fuzz"), ...frames],
    [upgrade("/documents/fuzz"), frames[3]!],
    // The node refuses this connection because of its `schema` parameter.
    [upgrade("/documents/fuzz?schema=none"), ...frames],
  ];
}

/** DNS queries for the address of a name, and for any record. */
export function nameQueries(): readonly Session[] {
  const header = Buffer.from([0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0]);
  const name = Buffer.from("\x03web\x07example\x03com\0", "latin1");
  return [1, 16, 28, 255].map((type) => [Buffer.concat([header, name, Buffer.from([0, type, 0, 1])])]);
}

/**
 * Returns a JSON value together with its variants. In each variant, one part is replaced by one of the unexpected
 * values in `ODD`.
 */
function variations(value: unknown): unknown[] {
  const results = [value];
  if (typeof value !== "object" || value === null) return results;
  for (const [key, part] of Object.entries(value)) {
    for (const odd of [...variations(part), ...ODD]) {
      const copy = structuredClone(value) as Record<string, unknown>;
      copy[key] = odd;
      results.push(copy);
    }
  }
  return results;
}

function post(path: string, body: unknown): Uint8Array {
  const text = JSON.stringify(body);
  const head = `POST ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n`;
  return Buffer.from(`${head}Content-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`);
}

function upgrade(path: string): Uint8Array {
  const key = `${"A".repeat(22)}==`;
  const head = `GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\n`;
  const wanted = `Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${key}`;
  return Buffer.from(`${head}${wanted}\r\n\r\n`);
}

/** A frame of a WebSocket client, with a mask of zeros. */
function frame(type: "text" | "binary", payload: Uint8Array): Uint8Array {
  const { length } = payload;
  const size = length < 126 ? [0x80 | length] : [0xfe, length >> 8, length & 255];
  const head = [type === "text" ? 0x81 : 0x82, ...size, 0, 0, 0, 0];
  return Buffer.concat([Buffer.from(head), payload]);
}

/** The input of correct clients for each port of a node, which the fuzzer mutates. */

import http2 from "node:http2";
import { Duplex } from "node:stream";

import { encodeAny } from "../../../libraries/serf/dist/rpc/any.fixture.js";
import { ENCRYPTION_OVERHEAD, type Keyring } from "../../../libraries/serf/dist/wire/keyring.js";
import { encodePacket } from "../../../libraries/serf/dist/wire/packet.js";
import { MEMBERS, PARTS, STATE } from "../../../libraries/serf/dist/wire/samples.fixture.js";
import { encodeStream } from "../../../libraries/serf/dist/wire/stream.js";
import { JuteWriter } from "../../../services/zookeeper/dist/wire/writer.js";
import { create, multi, setData } from "../../../services/zookeeper/dist/state/requests.fixture.js";
import type { Session } from "./bytes.ts";

/**
 * The key for the fuzzer's etcd requests. A mutation may turn a put into a range deletion from this key up to `VALUE`.
 * This key sorts after `VALUE`, so such a range is empty, and other clients' data is safe.
 */
const KEY = Buffer.from("~fuzz");
const VALUE = Buffer.from("!".repeat(40));

export function httpSessions(): readonly Session[] {
  const head = (line: string, more = ""): Uint8Array =>
    Buffer.from(`${line} HTTP/1.1\r\nHost: 127.0.0.1\r\nUser-Agent: fuzz\r\n${more}\r\n`);
  const gets = ["/", "/status", "/health", "/metrics", "/lab/status.js", "/commands/stats"];
  const body = JSON.stringify({ name: "", address: "127.0.0.1:1", learner: true });
  const json = `Content-Type: application/json\r\nContent-Length: ${body.length}\r\n`;
  return [
    gets.map((path) => head(`GET ${path}`)),
    [head("POST /members/add", json), Buffer.from(body)],
    [head("GET /status", "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n")],
    [head("POST /members/add", "Transfer-Encoding: chunked\r\n"), Buffer.from("5\r\nhello\r\n0\r\n\r\n")],
  ];
}

/** Valid gRPC sessions for the etcd port, each with several calls. */
export async function etcdSessions(): Promise<readonly Session[]> {
  const put = message([1, KEY], [2, VALUE]);
  const range = message([1, KEY], [2, Buffer.from("~z")], [3, 10]);
  const compare = message([1, 0], [2, 3], [3, KEY], [7, VALUE]);
  const txn = message([1, compare], [2, message([2, put])], [3, message([1, range])]);
  const watch = message([1, message([1, KEY], [2, Buffer.from("~z")], [3, 1])]);
  const calls: readonly (readonly [method: string, message: Uint8Array])[] = [
    ["KV/Put", put],
    ["KV/Range", range],
    ["KV/Txn", txn],
    ["Watch/Watch", watch],
    ["Lease/LeaseGrant", message([1, 5])],
    ["Lease/LeaseKeepAlive", message([1, 77])],
    ["Lease/LeaseTimeToLive", message([1, 77], [2, 1])],
    ["Maintenance/Status", message()],
    ["Maintenance/HashKV", message([1, 3])],
    ["Cluster/MemberList", message()],
  ];
  const sessions = [];
  for (let i = 0; i < calls.length; i++) {
    sessions.push(await recorded([calls[i]!, calls[(i + 3) % calls.length]!, calls[(i + 5) % calls.length]!]));
  }
  return sessions;
}

/** The bytes that Node's HTTP/2 client writes for these calls before it gets an answer. */
async function recorded(calls: readonly (readonly [string, Uint8Array])[]): Promise<Session> {
  const written: Uint8Array[] = [];
  const wire = new Duplex({
    read: () => {},
    write: (chunk: Buffer, _encoding, done) => {
      written.push(Uint8Array.from(chunk));
      done();
    },
  });
  const client = http2.connect("http://127.0.0.1", { createConnection: () => wire });
  client.on("error", () => {});
  for (const [method, request] of calls) {
    const stream = client.request({
      ":method": "POST",
      ":path": `/etcdserverpb.${method}`,
      "content-type": "application/grpc",
      te: "trailers",
    });
    stream.on("error", () => {});
    const frame = Buffer.alloc(5 + request.length);
    frame.writeUInt32BE(request.length, 1);
    frame.set(request, 5);
    stream.end(frame);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  client.destroy();
  return written;
}

/**
 * Encodes a Protocol Buffers message from pairs of a field number and a value. Numbers become varints, and bytes get a
 * length prefix.
 */
function message(...fields: readonly (readonly [number, number | Uint8Array])[]): Uint8Array {
  const parts = fields.flatMap(([field, value]) =>
    typeof value === "number"
      ? [Buffer.from([field << 3, value])]
      : [Buffer.from([(field << 3) | 2, value.length]), value],
  );
  return Buffer.concat(parts);
}

export function zookeeperSessions(): readonly Session[] {
  const packet = (write: (out: JuteWriter) => void): Uint8Array => {
    const out = new JuteWriter();
    const start = out.beginPacket();
    write(out);
    out.endPacket(start);
    return Uint8Array.from(out.take());
  };
  const hello = packet((out) => {
    out.int(0);
    out.long(0);
    out.int(10_000);
    out.long(0);
    out.binary("\0".repeat(16));
    out.boolean(false);
  });
  const request = (type: number, record: Uint8Array): Uint8Array =>
    packet((out) => {
      out.int(1);
      out.int(type);
      out.raw(record);
    });
  const path = packet((out) => {
    out.text("/fuzz");
    out.boolean(true);
  }).subarray(4);
  const changes = [create("/fuzz", { data: "x" }), setData("/fuzz", "y")];
  const reads = [3, 4, 6, 8, 9, 12, 104].map((type) => request(type, path));
  const writes = changes.map(({ op, record }) => request(op, record));
  const words = ["ruok", "mntr", "stat", "dump"].map((word) => [Buffer.from(word)]);
  const all = multi(...changes);
  return [[hello, ...writes, ...reads], [hello, request(all.op, all.record), request(11, new Uint8Array(0))], ...words];
}

/** Valid sessions for Serf's RPC port. */
export function rpcSessions(): readonly Session[] {
  const call = (command: string, body?: object): Uint8Array =>
    Buffer.concat([encodeAny({ Command: command, Seq: 1 }), ...(body === undefined ? [] : [encodeAny(body)])]);
  const hello = call("handshake", { Version: 1 });
  return [
    [hello, call("members"), call("stats"), call("event", { Name: "e", Payload: VALUE, Coalesce: true })],
    [hello, call("stream", { Type: "*" }), call("monitor", { LogLevel: "DEBUG" })],
    [hello, call("query", { Name: "q", Payload: KEY, RequestAck: true, Timeout: 1_000_000 })],
    [hello, call("members-filtered", { Tags: { a: "^b.*$" }, Status: "alive", Name: ".*" })],
  ];
}

/**
 * Valid TCP sessions for the gossip port, with one message each. They must be encrypted with {@link sealed} if the
 * nodes have a key.
 */
export function gossipStreams(): readonly Session[] {
  const source = { name: "n9", address: "127.0.0.1:1" };
  const state = { type: "pushPull", reply: false, members: MEMBERS, state: STATE } as const;
  const ping = { type: "streamPing", exchange: 1, seq: 4, node: "n1", source } as const;
  const messages = [{ ...state, exchange: 1, join: true }, { ...state, exchange: 2, join: false }, ping];
  return [true, false].flatMap((compress) =>
    messages.map((each) => [encodeStream(each, { keyring: undefined, compress })]),
  );
}

/** Valid UDP datagrams for the gossip port. */
export function gossipPackets(): readonly Session[] {
  const packets = [PARTS.slice(0, 6), PARTS.slice(6), ...PARTS.map((part) => [part])];
  return packets.flatMap((parts) =>
    [true, false].map((compress) => [
      encodePacket({ type: "packet", parts, checksum: compress }, { keyring: undefined, compress }),
    ]),
  );
}

/**
 * Encrypts a gossip stream message. The fuzzer damages a message before encrypting it, so that the damage reaches the
 * decoder.
 */
export function sealed(plain: Uint8Array, keyring: Keyring): Uint8Array {
  const head = Buffer.alloc(5);
  head[0] = 10;
  head.writeUInt32BE(plain.length + ENCRYPTION_OVERHEAD, 1);
  return Buffer.concat([head, keyring.encrypt(plain, head)]);
}

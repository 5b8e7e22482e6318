/**
 * A load generator for gRPC servers: keeps a number of unary calls in flight over a few HTTP/2
 * connections, and measures their latencies. It uses little CPU time, so that a small machine
 * measures the servers: requests are encoded once, and responses are recognised by their frames.
 */

import net, { type Socket } from "node:net";

import { Writer } from "@quorate/kernel";

export interface Call {
  /** `/package.Service/Method`. */
  readonly path: string;
  /** The request message, as protobuf bytes. */
  readonly request: Uint8Array;
}

/** One call, or those that each client repeats, one after the other. */
type Calls = Call | { readonly callsOf: (client: number) => readonly Call[] };

export type LoadOptions = Calls & {
  readonly host: string;
  readonly port: number;
  /** Number of calls in flight. */
  readonly clients: number;
  readonly durationMs: number;
  /** Whether to end the load with the first successful call. */
  readonly until?: "success";
};

export interface LoadResult {
  readonly calls: number;
  readonly errors: number;
  readonly seconds: number;
  /** In milliseconds, unordered. */
  readonly latencies: Float64Array;
}

const STREAMS_PER_CONNECTION = 32;
const MAX_SAMPLES = 1_000_000;
const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const DATA = 0;
const HEADERS = 1;
const RST_STREAM = 3;
const SETTINGS = 4;
const PING = 6;
const GOAWAY = 7;
const WINDOW_UPDATE = 8;
const ACK = 1;
const END_STREAM = 1;
const END_HEADERS = 4;
const HEADER_BYTES = 9;
const EMPTY = new Uint8Array(0);

/** Runs one load to its end. */
export async function runLoad(options: LoadOptions): Promise<LoadResult> {
  const run = new Run(options);
  const count = Math.ceil(options.clients / STREAMS_PER_CONNECTION);
  const connections: Connection[] = [];
  for (let i = 0; i < count; i++) {
    const streams = Math.min(STREAMS_PER_CONNECTION, options.clients - i * STREAMS_PER_CONNECTION);
    const clients = Array.from({ length: streams }, (_, j) => i * STREAMS_PER_CONNECTION + j);
    connections.push(await Connection.open(options, clients, run));
  }
  run.begin();
  for (const connection of connections) connection.start();
  await run.finished(options);
  run.ended = true;
  const seconds = (performance.now() - run.startedAt) / 1000;
  for (const connection of connections) connection.close();
  const latencies = run.samples.subarray(0, Math.min(run.calls, MAX_SAMPLES));
  return { calls: run.calls, errors: run.errors, seconds, latencies };
}

/** Results of all connections of a load. */
class Run {
  calls = 0;
  errors = 0;
  ended = false;
  startedAt = 0;
  readonly samples: Float64Array = new Float64Array(MAX_SAMPLES);
  /** The calls of each client, and the number of the next one. */
  private readonly scripts: readonly { readonly calls: readonly Encoded[]; next: number }[];
  private onSuccess: (() => void) | undefined;

  constructor(options: LoadOptions) {
    const { clients, host, port } = options;
    const callsOf = "callsOf" in options ? options.callsOf : () => [options];
    this.scripts = Array.from({ length: clients }, (_, client) => {
      return { calls: callsOf(client).map((call) => encoded(call, `${host}:${port}`)), next: 0 };
    });
  }

  nextCall(client: number): Encoded {
    const script = this.scripts[client]!;
    return script.calls[script.next++ % script.calls.length]!;
  }

  begin(): void {
    this.startedAt = performance.now();
  }

  finished({ durationMs, until }: LoadOptions): Promise<void> {
    return new Promise((resolve) => {
      setTimeout(resolve, durationMs);
      if (until === "success") this.onSuccess = resolve;
    });
  }

  done(latencyMs: number, ok: boolean): void {
    if (this.ended) return;
    if (this.calls < MAX_SAMPLES) this.samples[this.calls] = latencyMs;
    this.calls++;
    if (ok) this.onSuccess?.();
    else this.errors++;
  }
}

class Connection {
  private readonly socket: Socket;
  private readonly run: Run;
  private readonly clients: readonly number[];
  private nextStream = 1;
  /** The client and start time of each open stream, and whether a message has arrived. */
  private readonly open = new Map<number, { client: number; at: number; answered: boolean }>();
  private rest: Buffer = Buffer.alloc(0);
  private readonly out = new Writer();

  static async open(
    options: LoadOptions,
    clients: readonly number[],
    run: Run,
  ): Promise<Connection> {
    const socket = net.connect(options.port, options.host);
    socket.setNoDelay(true);
    await new Promise<void>((resolve, reject) => {
      socket.once("connect", resolve).once("error", reject);
    });
    return new Connection(socket, clients, run);
  }

  private constructor(socket: Socket, clients: readonly number[], run: Run) {
    this.socket = socket;
    this.clients = clients;
    this.run = run;
    socket.on("error", () => socket.destroy());
    socket.on("data", (chunk: Buffer) => this.read(chunk));
    const window = Buffer.alloc(4);
    window.writeUInt32BE(0x7fff_ffff - 0xffff);
    socket.write(PREFACE);
    this.send(SETTINGS, 0, 0);
    this.send(WINDOW_UPDATE, 0, 0, window);
  }

  start(): void {
    for (const client of this.clients) this.call(client);
  }

  close(): void {
    this.socket.destroy();
  }

  private call(client: number): void {
    const id = this.nextStream;
    this.nextStream += 2;
    this.open.set(id, { client, at: performance.now(), answered: false });
    const { headers, data } = this.run.nextCall(client);
    this.send(HEADERS, END_HEADERS, id, headers);
    this.send(DATA, END_STREAM, id, data);
  }

  private send(type: number, flags: number, stream: number, body: Uint8Array = EMPTY): void {
    const { out } = this;
    if (out.length === 0) setImmediate(() => this.socket.write(out.detach()));
    out.reserve(HEADER_BYTES + body.length);
    out.byte(body.length >>> 16);
    out.byte(body.length >>> 8);
    out.byte(body.length);
    out.byte(type);
    out.byte(flags);
    for (let shift = 24; shift >= 0; shift -= 8) out.byte(stream >>> shift);
    out.raw(body);
  }

  private read(chunk: Buffer): void {
    const bytes = this.rest.length === 0 ? chunk : Buffer.concat([this.rest, chunk]);
    let at = 0;
    while (bytes.length - at >= HEADER_BYTES) {
      const end = at + HEADER_BYTES + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      this.onFrame(bytes, at, end);
      at = end;
    }
    this.rest = bytes.subarray(at);
  }

  private onFrame(bytes: Buffer, start: number, end: number): void {
    const type = bytes[start + 3]!;
    const flags = bytes[start + 4]!;
    const body = start + HEADER_BYTES;
    if (type === SETTINGS && (flags & ACK) === 0) this.send(SETTINGS, ACK, 0);
    if (type === PING && (flags & ACK) === 0) this.send(PING, ACK, 0, bytes.subarray(body, end));
    if (type === GOAWAY) this.socket.destroy();
    if (type > HEADERS && type !== RST_STREAM) return;
    this.onStream(type, flags, bytes.readUInt32BE(start + 5) & 0x7fff_ffff, end - body);
  }

  private onStream(type: number, flags: number, id: number, length: number): void {
    const stream = this.open.get(id);
    if (stream === undefined) return;
    // Only successful calls have a message; errors have only trailers.
    if (type === DATA && length >= 5) stream.answered = true;
    if (type !== RST_STREAM && (flags & END_STREAM) === 0) return;
    this.open.delete(id);
    this.run.done(performance.now() - stream.at, stream.answered);
    if (!this.run.ended) this.call(stream.client);
  }
}

interface Encoded {
  readonly headers: Buffer;
  readonly data: Buffer;
}

function encoded({ path, request }: Call, authority: string): Encoded {
  const data = Buffer.alloc(5 + request.length);
  data.writeUInt32BE(request.length, 1);
  data.set(request, 5);
  return { headers: headerBlock(path, authority), data };
}

/** Literal header fields without indexing: longer than necessary, but the same for every server. */
function headerBlock(path: string, authority: string): Buffer {
  const literal = (name: string, value: string): Buffer =>
    Buffer.concat([Buffer.from([0, name.length]), Buffer.from(name), text(value)]);
  return Buffer.concat([
    Buffer.from([0x83, 0x86]),
    literal(":path", path),
    literal(":authority", authority),
    literal("content-type", "application/grpc"),
    literal("te", "trailers"),
  ]);
}

function text(value: string): Buffer {
  return Buffer.concat([Buffer.from([value.length]), Buffer.from(value)]);
}

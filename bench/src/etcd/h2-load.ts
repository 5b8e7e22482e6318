/**
 * A load generator for gRPC servers. It keeps a number of unary calls in flight over a few HTTP/2 connections, and
 * measures their latencies.
 *
 * It shares a small machine with the servers, so it must use little CPU time or it would become the bottleneck. It
 * therefore encodes each request only once, and looks only at a response's frames instead of decoding it.
 */

import net, { type Socket } from "node:net";

import { Writer } from "@quorate/kernel";

export interface Call {
  /** The gRPC method's path, in the form `/package.Service/Method`. */
  readonly path: string;
  /** The request message, as protobuf bytes. */
  readonly request: Uint8Array;
}

export type LoadOptions = Call & {
  readonly host: string;
  readonly port: number;
  /** Number of calls in flight. */
  readonly clients: number;
  readonly durationMs: number;
  /** Whether to end the load with the first answer, whether or not it is an error. */
  readonly until?: "answer";
};

export interface LoadResult {
  readonly calls: number;
  readonly errors: number;
  readonly seconds: number;
  /** The calls' latencies in milliseconds, unsorted. */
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
// Parts of header blocks (RFC 7541 §6).
const METHOD_AND_SCHEME = Buffer.of(0x83, 0x86);
const LITERAL_PATH = Buffer.of(0x04);
const LITERAL_TO_INDEX = Buffer.of(0x40);
/** HPACK references to the three entries of the dynamic table, oldest first. */
const INDEXED_FIELDS = Buffer.of(0xc0, 0xbf, 0xbe);

/** Runs one load to its end. */
export async function runLoad(options: LoadOptions): Promise<LoadResult> {
  const run = new Run(options);
  const count = Math.ceil(options.clients / STREAMS_PER_CONNECTION);
  const connections: Connection[] = [];
  for (let i = 0; i < count; i++) {
    const streams = Math.min(STREAMS_PER_CONNECTION, options.clients - i * STREAMS_PER_CONNECTION);
    connections.push(await Connection.open(options, streams, run));
  }
  run.begin();
  for (const connection of connections) connection.start();
  await run.finished(options);
  run.ended = true;
  const seconds = (performance.now() - run.startedAt) / 1000;
  for (const connection of connections) connection.close();
  const latencies = run.samples.subarray(0, run.calls);
  return { calls: run.calls, errors: run.errors, seconds, latencies };
}

/** Results of all connections of a load. */
class Run {
  calls = 0;
  errors = 0;
  ended = false;
  startedAt = 0;
  readonly samples: Float64Array;
  /** The encoded call, which every client repeats. */
  readonly frames: Buffer;
  private onAnswer: (() => void) | undefined;

  constructor(options: LoadOptions) {
    // A load that waits for one answer is repeated while servers start, and must not take CPU time from them.
    this.samples = new Float64Array(options.until === "answer" ? 0 : MAX_SAMPLES);
    this.frames = framesOf(options);
  }

  begin(): void {
    this.startedAt = performance.now();
  }

  finished({ durationMs, until }: LoadOptions): Promise<void> {
    return new Promise((resolve) => {
      setTimeout(resolve, durationMs);
      if (until === "answer") this.onAnswer = resolve;
    });
  }

  done(latencyMs: number, ok: boolean): void {
    if (this.ended) return;
    if (this.calls < this.samples.length) this.samples[this.calls] = latencyMs;
    this.calls++;
    if (!ok) this.errors++;
    this.onAnswer?.();
  }
}

class Connection {
  private readonly socket: Socket;
  private readonly authority: string;
  private readonly run: Run;
  private readonly clients: number;
  private nextStream = 1;
  /** The start time of each open stream, and whether a message has arrived. */
  private readonly open = new Map<number, { at: number; answered: boolean }>();
  private rest: Buffer = Buffer.alloc(0);
  private readonly out = new Writer();
  /** The arrival time of the latest chunk. It also serves as the start time of the calls that are sent in response. */
  private nowMs = 0;

  static async open(options: LoadOptions, clients: number, run: Run): Promise<Connection> {
    const socket = net.connect(options.port, options.host);
    socket.setNoDelay(true);
    await new Promise<void>((resolve, reject) => {
      socket.once("connect", resolve).once("error", reject);
    });
    return new Connection(socket, `${options.host}:${options.port}`, clients, run);
  }

  private constructor(socket: Socket, authority: string, clients: number, run: Run) {
    this.socket = socket;
    this.authority = authority;
    this.clients = clients;
    this.run = run;
    socket.on("error", () => socket.destroy());
    socket.on("data", (chunk: Buffer) => this.read(chunk));
    const window = Buffer.alloc(4);
    window.writeUInt32BE(0x7fff_ffff - 0xffff);
    socket.write(PREFACE);
    this.send(frame(SETTINGS, 0));
    this.send(frame(WINDOW_UPDATE, 0, window));
  }

  start(): void {
    this.nowMs = performance.now();
    for (let i = 0; i < this.clients; i++) this.call();
  }

  close(): void {
    this.socket.destroy();
  }

  private call(): void {
    const id = this.nextStream;
    this.nextStream += 2;
    this.open.set(id, { at: this.nowMs, answered: false });
    const { frames } = this.run;
    const { out } = this;
    const start = out.length;
    this.send(id === 1 ? withFirstHeaders(frames, this.authority) : frames);
    for (let at = start; at < out.length; at += HEADER_BYTES + lengthAt(out.bytes, at)) {
      for (let i = 0; i < 4; i++) out.bytes[at + 8 - i] = id >>> (8 * i);
    }
  }

  private send(frames: Uint8Array): void {
    const { out } = this;
    if (out.length === 0) setImmediate(this.flush);
    out.raw(frames);
  }

  private readonly flush = (): void => {
    this.socket.write(Buffer.from(this.out.view()));
    this.out.length = 0;
  };

  private read(chunk: Buffer): void {
    const bytes = this.rest.length === 0 ? chunk : Buffer.concat([this.rest, chunk]);
    this.nowMs = performance.now();
    let at = 0;
    while (bytes.length - at >= HEADER_BYTES) {
      const end = at + HEADER_BYTES + lengthAt(bytes, at);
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
    if (type === SETTINGS && (flags & ACK) === 0) this.send(frame(SETTINGS, ACK));
    if (type === PING && (flags & ACK) === 0) this.send(frame(PING, ACK, bytes.subarray(body, end)));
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
    this.run.done(this.nowMs - stream.at, stream.answered);
    if (!this.run.ended) this.call();
  }
}

/**
 * Encodes a call's HEADERS and DATA frames, with the stream id left blank. As in h2load, all headers except the path
 * are sent as HPACK table indexes.
 */
function framesOf({ path, request }: Call): Buffer {
  const data = Buffer.alloc(5 + request.length);
  data.writeUInt32BE(request.length, 1);
  data.set(request, 5);
  const headers = Buffer.concat([METHOD_AND_SCHEME, LITERAL_PATH, text(path), INDEXED_FIELDS]);
  return Buffer.concat([frame(HEADERS, END_HEADERS, headers), frame(DATA, END_STREAM, data)]);
}

/**
 * Returns the frames for a connection's first call. That call spells out the common headers, which adds them to HPACK's
 * dynamic table for later calls.
 */
function withFirstHeaders(frames: Buffer, authority: string): Buffer {
  const end = HEADER_BYTES + lengthAt(frames, 0);
  const field = (name: string, value: string): Buffer => Buffer.concat([LITERAL_TO_INDEX, text(name), text(value)]);
  const headers = Buffer.concat([
    frames.subarray(HEADER_BYTES, end - INDEXED_FIELDS.length),
    field(":authority", authority),
    field("content-type", "application/grpc"),
    field("te", "trailers"),
  ]);
  return Buffer.concat([frame(HEADERS, END_HEADERS, headers), frames.subarray(end)]);
}

/** Builds an HTTP/2 frame for stream 0, the connection's control stream. */
function frame(type: number, flags: number, body: Uint8Array = EMPTY): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUIntBE(body.length, 0, 3);
  header.set([type, flags], 3);
  return Buffer.concat([header, body]);
}

/** The length of the body of the frame at `at`. */
function lengthAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
}

function text(value: string): Buffer {
  return Buffer.concat([Buffer.from([value.length]), Buffer.from(value)]);
}

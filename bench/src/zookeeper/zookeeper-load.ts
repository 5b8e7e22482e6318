/** Loads ZooKeeper servers: each connection keeps one request in flight, or several. */

import type net from "node:net";

import { cpuSeconds } from "../clusters.ts";
import { percentile } from "../report.ts";
import { codeAt, create, getData, PacketReader, setData, ZooKeeperSession } from "./zookeeper-session.ts";

/** Size of a connection's read buffer, which limits how many replies are read at once. */
const BUFFER_BYTES = 64 << 10;

export interface LoadOptions {
  readonly host: string;
  readonly operation: "set" | "get";
  readonly connections: number;
  /** Requests in flight on each connection. */
  readonly pipeline: number;
  readonly valueBytes: number;
  readonly durationMs: number;
}

export interface ZooKeeperMeasured {
  readonly perSecond: number;
  /** Requests per second of CPU time that the servers used. */
  readonly perCpuSecond: number;
  readonly p99: number;
  readonly errors: number;
}

/** A connection that repeats one request on its own znode. */
class LoadConnection {
  /** The latency of each request in milliseconds. */
  readonly latencies: number[] = [];
  errors = 0;
  private readonly socket: net.Socket;
  /** Copies of the encoded request, enough for the largest single write. */
  private readonly requests: Buffer;
  private readonly requestBytes: number;
  /** Ring buffer with the send times of the requests in flight. */
  private readonly sent: Float64Array;
  private answered = 0;
  private readonly packets = new PacketReader();
  private replies = 0;
  private now = 0;

  constructor(session: ZooKeeperSession, request: Buffer, pipeline: number) {
    this.socket = session.socket;
    session.onChunk = (chunk) => this.onData(chunk);
    this.requestBytes = request.length;
    this.requests = Buffer.concat(Array.from({ length: pipeline }, () => request));
    this.sent = new Float64Array(pipeline);
    this.socket.on("close", () => this.errors++);
  }

  start(): void {
    this.sent.fill(performance.now());
    this.socket.write(this.requests);
  }

  stop(): void {
    this.socket.destroy();
  }

  /** Handles a chunk of replies, and sends all of the follow-up requests in one write. */
  private onData(chunk: Buffer): void {
    this.now = performance.now();
    this.replies = 0;
    this.packets.push(chunk, this.onReply);
    const { replies, requests, requestBytes } = this;
    if (replies === 0) return;
    const bytes = replies * requestBytes;
    this.socket.write(bytes === requests.length ? requests : requests.subarray(0, bytes));
  }

  private readonly onReply = (data: Buffer, at: number): void => {
    if (codeAt(data, at) !== 0) this.errors++;
    const slot = this.answered++ % this.sent.length;
    this.latencies.push(this.now - this.sent[slot]!);
    this.sent[slot] = this.now;
    this.replies++;
  };
}

/** @param pids - The servers' processes, to measure their CPU time. */
export async function loadZooKeeper(
  ports: readonly number[],
  pids: readonly number[],
  options: LoadOptions,
): Promise<ZooKeeperMeasured> {
  const { host, connections, pipeline, operation, valueBytes, durationMs } = options;
  const run = `${performance.now()}`;
  const clients = await Promise.all(
    Array.from({ length: connections }, async (_, index) => {
      const path = `/load-${run}-${index}`;
      const port = ports[index % ports.length]!;
      const session = await ZooKeeperSession.openWith(create(path, valueBytes), host, port, BUFFER_BYTES);
      const request = operation === "get" ? getData(path, false) : setData(path, valueBytes);
      return new LoadConnection(session, request, pipeline);
    }),
  );
  const cpuBefore = cpuSeconds(pids);
  const began = performance.now();
  for (const client of clients) client.start();
  await new Promise((resolve) => setTimeout(resolve, durationMs));
  const seconds = (performance.now() - began) / 1000;
  const cpu = cpuSeconds(pids) - cpuBefore;
  for (const client of clients) client.stop();
  const latencies = Float64Array.from(clients.flatMap((client) => client.latencies));
  return {
    perSecond: latencies.length / seconds,
    perCpuSecond: latencies.length / cpu,
    p99: percentile(latencies, 0.99),
    errors: clients.reduce((sum, { errors }) => sum + errors, 0),
  };
}

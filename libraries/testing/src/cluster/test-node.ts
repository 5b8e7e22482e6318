/** Controls one node of a test cluster from the test's thread. */

import { builtFile } from "@quorate/net/built-file";
import { rmSync, readdirSync } from "node:fs";
import { connect } from "node:net";
import path from "node:path";
import { Worker } from "node:worker_threads";

import { QuorateError } from "@quorate/calls";
import { endThread } from "@quorate/host/end-thread";
import { threadArguments } from "@quorate/host/thread-arguments";
import { parseAddress } from "@quorate/net";
import type { Addresses, Leadership } from "@quorate/server";

import type { Failure, FromNode, NodePlan, ToNode } from "./messages.ts";

export interface TestNodeOptions {
  readonly name: string;
  readonly dataDir: string;
  readonly flags: Readonly<Record<string, unknown>>;
  readonly onLeader: (leadership: Leadership) => void;
  /** Called when the node accepts connections from other members. */
  readonly onListening: (node: TestNode) => void;
}

interface Waiting {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class TestNode {
  readonly name: string;
  /** The node's `host:port` addresses, by port name. They stay the same when the node restarts. */
  addresses: Addresses = {};
  /** Whether the node runs a replicated service, which elects a leader. */
  isReplicated = false;
  private readonly options: TestNodeOptions;
  private readonly gate = new Int32Array(new SharedArrayBuffer(4));
  /** The node's thread, or undefined if the node is not running. */
  private worker: Worker | undefined;
  /** The most recent thread. Unlike `worker`, it stays set after a failure, while the thread may still be exiting. */
  private thread: Worker | undefined;
  /** Resolves when the last thread has ended. */
  private exited: Promise<unknown> = Promise.resolve();
  /** Pending calls of {@link ask} and {@link start}, in order. */
  private readonly waiting: Waiting[] = [];
  private readonly pausing: (() => void)[] = [];
  private isClosed = false;

  constructor(options: TestNodeOptions) {
    this.options = options;
    this.name = options.name;
  }

  get isRunning(): boolean {
    return this.worker !== undefined;
  }

  /**
   * For a validator of a chain, the `host:port` under which the others list it. It is known before the node has
   * started.
   */
  get chainAddress(): string | undefined {
    const port = this.options.flags["ethereumPeerPort"];
    return typeof port === "string" ? `127.0.0.1:${port}` : undefined;
  }

  get isPaused(): boolean {
    return Atomics.load(this.gate, 0) === 1;
  }

  /** Resolves when the node serves. @throws TypeError or RangeError for a wrong flag, or QuorateError */
  async start(): Promise<void> {
    const { dataDir, flags } = this.options;
    await this.kill();
    if (this.isClosed) throw new QuorateError("closed", "the cluster is closed");
    this.releaseLock();
    this.resume();
    const plan: NodePlan = {
      // Give the node the operator token file from the environment, because clients in this process use that same
      // token.
      flags: { operatorTokenFile: process.env["QUORATE_OPERATOR_TOKEN_FILE"], ...flags, name: this.name, dataDir },
      addresses: this.addresses,
    };
    const file = builtFile("node-worker.js");
    // Do not pass on the test process's Node options, such as loaders, or its Quorate settings. Keep the other
    // variables, which may hold database passwords.
    const variables = Object.entries(process.env).filter(([name]) => !/^(NODE|QUORATE)_/.test(name));
    const env = Object.fromEntries(variables);
    const worker = new Worker(file, { workerData: plan, execArgv: threadArguments(), env });
    this.worker = worker;
    this.thread = worker;
    worker.on("message", (message: FromNode) => this.receive(message));
    worker.on("error", (error: Error) => this.ended(worker, error.message));
    this.exited = new Promise((resolve) => worker.once("exit", resolve));
    void this.exited.then(() => this.ended(worker, "the node has exited"));
    await this.wait();
    // Let the test's process exit even if it does not stop its cluster.
    worker.unref();
  }

  /** Sends a request and waits until it has taken effect. */
  async ask(request: ToNode): Promise<void> {
    const { worker } = this;
    if (worker === undefined) throw new QuorateError("refused", `${this.name} is not running`);
    if (this.isPaused) throw new QuorateError("refused", `${this.name} is paused`);
    worker.ref();
    worker.postMessage(request, []);
    await this.wait();
    worker.unref();
  }

  locate(member: string, addresses: Addresses): void {
    this.worker?.postMessage({ type: "locate", member, addresses } satisfies ToNode);
  }

  /** Freezes the node until {@link resume}. Its connections stay open. */
  async pause(): Promise<void> {
    const { worker } = this;
    if (worker === undefined) throw new QuorateError("refused", `${this.name} is not running`);
    if (this.isPaused) return;
    Atomics.store(this.gate, 0, 1);
    worker.ref();
    await this.pauseAt(this.gate.buffer, worker);
    worker.unref();
  }

  resume(): void {
    Atomics.store(this.gate, 0, 0);
    Atomics.notify(this.gate, 0);
  }

  /** Terminates the thread of the node without a shutdown, like a crash. */
  async kill(): Promise<void> {
    const { thread, worker, exited } = this;
    // Keep the process alive until the thread has exited, even if its node has already failed.
    thread?.ref();
    if (worker === undefined || this.isPaused) await thread?.terminate();
    else await endThread(worker, (gate) => this.pauseAt(gate, worker));
    await exited;
  }

  /**
   * Keeps Linux from giving a stopped node's ports to other tests that ask for any free port, because the restart would
   * then fail. A socket connects to itself on each port and closes, which leaves the port in the TCP state TIME_WAIT
   * for a minute. Connections to it are still refused, and a server that names the port can still listen on it.
   */
  async reservePorts(): Promise<void> {
    if (process.platform !== "linux") return;
    for (const { host, port } of Object.values(this.addresses).flatMap((address) => parseAddress(address) ?? [])) {
      const socket = connect({ host, port, localAddress: host, localPort: port }, () => socket.destroy());
      await new Promise((resolve) => socket.on("error", () => {}).on("close", resolve));
    }
  }

  /** Kills the node for good. A start that is under way fails. */
  close(): Promise<void> {
    this.isClosed = true;
    return this.kill();
  }

  /** Resolves when the thread is paused, or has ended. */
  private async pauseAt(gate: SharedArrayBuffer, worker: Worker): Promise<void> {
    worker.postMessage({ type: "pause", gate } satisfies ToNode, []);
    await Promise.race([new Promise<void>((resolve) => this.pausing.push(resolve)), this.exited]);
  }

  private wait(): Promise<void> {
    return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
  }

  private receive(message: FromNode): void {
    switch (message.type) {
      case "listening":
        // Keep the other addresses from the previous run, because the node will reuse those ports too.
        this.addresses = { ...this.addresses, ...message.addresses };
        return this.options.onListening(this);
      case "serving":
        this.addresses = message.addresses;
        this.isReplicated = message.isReplicated;
        return this.waiting.shift()?.resolve();
      case "done":
        return this.waiting.shift()?.resolve();
      case "paused":
        return this.pausing.splice(0).forEach((resolve) => resolve());
      case "leader":
        return this.options.onLeader(message);
      case "failed":
        if (this.worker !== undefined) this.ended(this.worker, message.reason, message.kind);
    }
  }

  private ended(worker: Worker, reason: string, kind: Failure = "unavailable"): void {
    if (this.worker !== worker) return;
    this.worker = undefined;
    const text = `${this.name}: ${reason}`;
    const error =
      kind === "TypeError"
        ? new TypeError(text)
        : kind === "RangeError"
          ? new RangeError(text)
          : new QuorateError(this.isClosed ? "closed" : kind, text);
    for (const { reject } of this.waiting.splice(0)) reject(error);
  }

  /**
   * Deletes a killed node's lock file. The lock names this process, which is still running, so it would not look stale.
   */
  private releaseLock(): void {
    const { dataDir } = this.options;
    for (const file of readdirSync(dataDir)) {
      if (file.startsWith("lock.")) rmSync(path.join(dataDir, file));
    }
  }
}

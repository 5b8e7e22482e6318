/**
 * The main thread's proxy for a service that runs in a worker thread. However long the service computes, the node's
 * event loop keeps running. If the service throws or runs out of heap, only its thread ends.
 */

import { builtFile } from "@quorate/net/built-file";
import { getHeapStatistics } from "node:v8";
import { Worker } from "node:worker_threads";

import { atMost } from "@quorate/calls";
import { Channel, type Remote, HostError, type ThreadProcesses } from "@quorate/host";
import { endThread } from "@quorate/host/end-thread";
import { threadArguments } from "@quorate/host/thread-arguments";
import { type AcceptUpgrade, json, type Route } from "@quorate/http";
import { connectionDescriptors, lendDescriptors, memoryBytes, RenewableTls } from "@quorate/net";
import type { LogLevel } from "@quorate/net/logging";
import {
  type Operation,
  type OwnBackup,
  type PreparedService,
  refused,
  type Service,
  type ServiceHost,
} from "@quorate/service";

import { ERRORS, type ThreadStats, type PlainTls, type ServiceMethods, type ThreadPlan } from "./messages.ts";
import { Tunnel } from "./tunnel.ts";

/** The share of the process's memory that one thread's heap may use. */
const HEAP_SHARE = 1 / 4;
/** Size of the heap's young generation. A larger one makes a busy thread use more memory without saving CPU time. */
const YOUNG_MB = 24;
/** How long to wait for a busy thread to send its stats. After this time, the thread's previous stats are reported. */
const STATS_MS = 250;
/** Extra time that a busy thread gets to close its service, on top of the grace period for running calls. */
const CLOSE_MS = 3000;
/** A thread that has not answered for this long fails `/health`. */
const STALLED_MS = 30_000;

/** The message channels to the worker threads that this thread has started for services and that are still running. */
const threads = new Set<Channel>();

/** A service whose stats have to be fetched from its worker thread. */
export interface RunningService extends PreparedService {
  /**
   * Fetches fresh values for `stats`, `stall`, `size` and the status of the service's group. Resolves to the service's
   * metrics in the Prometheus text format.
   */
  readonly refresh?: () => Promise<string>;
}

/**
 * Starts a worker thread and creates the service in it.
 * @throws whatever the service's `prepare` throws.
 */
export function prepareThread(definition: Service, host: ServiceHost, settings: object): Promise<RunningService> {
  return new ServiceThread(definition, host, settings).prepare();
}

/** Freezes all service threads for as long as the 32-bit number in `gate` is 1. Used by tests. */
export async function pauseServiceThreads(gate: SharedArrayBuffer): Promise<void> {
  await Promise.allSettled(Array.from(threads, (channel) => channel.pause(gate)));
}

class ServiceThread {
  private readonly name: string;
  private readonly worker: Worker;
  private readonly remote: Remote<ServiceMethods>;
  private readonly processes: ThreadProcesses;
  private readonly tunnel: Tunnel;
  private readonly terminate: () => Promise<void>;
  private latest: ThreadStats = { stats: {}, stall: "", linkProblems: {}, size: undefined, metrics: "" };
  private refreshing: Promise<unknown> | undefined;
  private closing: Promise<void> | undefined;
  private isPrepared = false;
  private isClosed = false;
  private streams = 0;

  constructor(definition: Service, host: ServiceHost, settings: object) {
    const { node, tls, fail } = host;
    const heapBytes = Math.min(getHeapStatistics().heap_size_limit, memoryBytes() * HEAP_SHARE);
    this.name = definition.name;
    const plan = planOf(definition, host, settings);
    this.worker = new Worker(builtFile("service-worker.js"), {
      workerData: plan,
      execArgv: threadArguments(),
      resourceLimits: { maxOldGenerationSizeMb: heapBytes / 2 ** 20, maxYoungGenerationSizeMb: YOUNG_MB },
    });
    const channel = new Channel({ port: this.worker, errors: ERRORS, onError: fail });
    this.remote = channel.remote();
    threads.add(channel);
    this.terminate = () => endThread(this.worker, (gate) => channel.pause(gate));
    this.tunnel = new Tunnel(channel);
    this.processes = node.hostThread({ channel, onFailure: fail, onStopped: () => void this.end() });
    const stopRenewing =
      tls instanceof RenewableTls ? tls.onRenewed(() => this.remote.tell("renewTls", plainTls(tls))) : undefined;
    let cause: Error = new HostError({ code: "stopped" });
    this.worker.on("error", (error: Error) => (cause = explained(error)));
    this.worker.once("exit", () => {
      if (this.isPrepared && !this.isClosed) fail(cause);
      threads.delete(channel);
      channel.close(cause);
      this.processes.close();
      this.tunnel.close();
      stopRenewing?.();
      connectionDescriptors().give(plan.descriptors);
    });
  }

  async prepare(): Promise<RunningService> {
    const { remote, name, processes } = this;
    const { operations, routes, upgrades, hasBackup } = await remote.call("prepare").catch(async (error: unknown) => {
      this.isClosed = true;
      await this.terminate();
      throw error;
    });
    this.isPrepared = true;
    return {
      listen: () => remote.call("listen"),
      close: (graceMs) => (this.closing ??= this.close(graceMs)),
      refresh: () => this.refresh(),
      stats: () => this.latest.stats,
      linkProblems: () => this.latest.linkProblems,
      partitionFrom: (addresses) => remote.call("partitionFrom", addresses),
      size: () => this.latest.size,
      stall: () => {
        if (processes.busyMs < STALLED_MS) return this.latest.stall;
        return `${name} has been busy with one task for ${Math.round(processes.busyMs / 1000)} s`;
      },
      operations: operations.map(({ path, isOpen }) => ({ path, isOpen, run: this.operate(path) })),
      routes: new Map(routes.map(({ path, method }) => [path, { method, answer: this.answer(path) }])),
      upgrades: new Map(upgrades.map((path) => [path, this.upgrade(path)])),
      openBackup: hasBackup ? (mayBeStale) => this.openBackup(mayBeStale) : undefined,
    };
  }

  private async openBackup(mayBeStale: boolean): Promise<OwnBackup | string> {
    const { remote } = this;
    const opened = await remote.call("openBackup", mayBeStale);
    if (typeof opened === "string") return opened;
    const pieces: OwnBackup["pieces"] = {
      [Symbol.asyncIterator]: () => pieces,
      next: () => remote.call("nextPiece"),
      return: async () => {
        // The call fails only if the thread has exited, which has closed the backup too.
        await remote.call("closeBackup").catch(() => {});
        return { done: true, value: undefined };
      },
    };
    return { ...opened, pieces };
  }

  private async refresh(): Promise<string> {
    this.refreshing ??= Promise.all([this.processes.poll(), this.remote.call("stats")])
      .then(([, stats]) => (this.latest = stats))
      .catch(() => {})
      .finally(() => (this.refreshing = undefined));
    await atMost(STATS_MS, this.refreshing);
    return this.latest.metrics;
  }

  private operate(path: string): Operation["run"] {
    return (body) => {
      return this.remote.call("operate", path, body).catch((error: unknown) => {
        if (this.worker.threadId !== -1) throw error;
        return refused(504, "stopped", this.stoppedReason);
      });
    };
  }

  private answer(path: string): Route["answer"] {
    return async (request) => {
      const id = ++this.streams;
      const { method, url, headers } = request;
      const answer = this.remote.call("answer", { path, id, request: { method, url, headers } });
      const body = request.pipe(this.tunnel.open(id));
      request.once("error", () => body.destroy());
      try {
        return await answer;
      } catch (error) {
        if (this.worker.threadId !== -1) throw error;
        return json(504, { error: this.stoppedReason, code: "stopped" });
      } finally {
        body.destroy();
      }
    };
  }

  private get stoppedReason(): string {
    return `${this.name} has stopped on this node; the outcome is unknown`;
  }

  private upgrade(path: string): AcceptUpgrade {
    return ({ method, url, headers }, socket, head) => {
      const id = ++this.streams;
      const remote = { remoteAddress: socket.remoteAddress, remotePort: socket.remotePort };
      const request = { method, url, headers };
      this.remote.tell("upgrade", { path, id, request, remote, head: new Uint8Array(head) });
      this.tunnel.connect(id, socket);
    };
  }

  private async close(graceMs: number): Promise<void> {
    try {
      await atMost(graceMs + CLOSE_MS, this.remote.call("close", graceMs));
    } catch (error) {
      // Ignore the error if the thread has exited, because everything in it is closed then.
      if (this.worker.threadId !== -1) throw error;
    } finally {
      this.isClosed = true;
      await this.end();
    }
  }

  /**
   * Terminates the worker thread once the service is closed and its protocol processes have stopped. The processes stop
   * later than the service, because they first transfer their leadership.
   */
  private async end(): Promise<void> {
    if (this.isClosed && this.processes.size === 0) await this.terminate();
  }
}

function planOf({ name, ports }: Service, host: ServiceHost, settings: object): ThreadPlan {
  const { node, tls, members, dataDir, group, version } = host;
  return {
    node: node.name,
    // The cast is safe because the logger was created with a `LogLevel`.
    logLevel: node.logger.level as LogLevel,
    service: name,
    settings,
    ports: Object.fromEntries(ports.map((port) => [port.name, host.listenAt(port.name)])),
    descriptors: ports.length === 0 ? 0 : lendDescriptors(),
    tls: tls instanceof RenewableTls ? plainTls(tls) : undefined,
    host: { members, dataDir, group, version },
  };
}

function plainTls({ options: { revoked, ...options } }: RenewableTls): PlainTls {
  return { options, revoked: revoked?.pem };
}

function explained(error: NodeJS.ErrnoException): Error {
  if (error.code !== "ERR_WORKER_OUT_OF_MEMORY") return error;
  const advice = "give the process more memory, or a larger heap with NODE_OPTIONS=--max-old-space-size=MEGABYTES";
  return new Error(`its heap is exhausted: ${advice}`, { cause: error });
}

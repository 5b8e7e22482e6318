/**
 * The soak test runs three node processes with all services of a cluster under a light load, and injects one fault
 * after another. Each round injects every fault once and uses fresh clients with their own data. A round's histories
 * are checked at its end and then discarded, so memory does not grow with the test's duration.
 */

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

import { connect } from "quorate";

import { Cluster, NAMES, type NodeName } from "@quorate/testkit/cluster";
import type { Hosts } from "@quorate/testkit/hosts";
import { withServers } from "@quorate/testkit/servers";
import { within } from "@quorate/testkit/wait";
import { type FreezableDisk, mountFreezable } from "../node/disk.ts";
import { DISK_FAULTS } from "./disk-faults.ts";
import { documents } from "./documents.ts";
import { PROCESS_FAULTS } from "./faults.ts";
import { HOST_FAULTS } from "./host-faults.ts";
import { leases, locks, registers, revisions, watches, znodes } from "./keys.ts";
import { growFromOneNode, OPERATIONS } from "./operations.ts";
import { type Fault, PATIENCE_MS, patiently, type Round, type Stage, TXN_OPS, type Workload } from "./workload.ts";

export interface SoakOptions {
  /**
   * How long to keep injecting faults. The test still goes through the whole list of faults once, even if that takes
   * longer.
   */
  readonly durationMs: number;
  /** Names from {@link FAULTS}. */
  readonly faults: readonly string[];
  /** Multiplies the durations and sizes of faults. */
  readonly scale: number;
  /**
   * Runs each node on a host of its own. Without this, the nodes share a loopback address and are connected by proxies.
   */
  readonly hosts?: Hosts | undefined;
  readonly print: (line: string) => void;
  /** Ends the run after the present fault. */
  readonly signal?: AbortSignal;
}

/** The part of `/status` that the soak reads. */
interface Report {
  readonly healthy: boolean;
  readonly reason: string;
  readonly groups: readonly { readonly name: string; readonly term: number }[];
  readonly differences: readonly string[];
  /** The reason why each failed service has failed, keyed by service. */
  readonly failures: Readonly<Record<string, string>>;
  readonly counters: { readonly residentBytes: number };
}

/** All faults and operations, by the names that `--faults` takes. */
export const FAULTS: Readonly<Record<string, Fault>> = {
  ...PROCESS_FAULTS,
  ...HOST_FAULTS,
  ...DISK_FAULTS,
  ...OPERATIONS,
};

const FLAGS = ["--rejoin"];
const DISK_BYTES = 4 * 2 ** 30;

/**
 * Resolves to a summary if all guarantees have held. Otherwise the logs and the histories of the last round are kept.
 *
 * @throws Error "not within …" if the cluster has not recovered from a fault, but has violated nothing.
 * @throws AssertionError for a violated guarantee, or a node that has ended by itself.
 */
export function soak(options: SoakOptions): Promise<string> {
  const { hosts } = options;
  const cluster = new Cluster({
    services: "etcd,zookeeper,chubby,documents",
    flags: FLAGS,
    flagsOf,
    hosts,
    proxied: !hosts,
  });
  return withServers(cluster, async () => {
    const { host, directory } = cluster;
    if (hosts === undefined) {
      await cluster.network.open((name) => ({ host, port: cluster.base(name) + 1 }));
    } else {
      await hosts.open(directory);
      for (const name of NAMES) hosts.add(name);
    }
    fs.mkdirSync(cluster.dataDir("n3"), { mode: 0o700 });
    const disk = mountFreezable(path.join(directory, "image"), cluster.dataDir("n3"), DISK_BYTES);
    try {
      for (const name of NAMES) cluster.setClock(name, 0);
      await growFromOneNode(cluster);
      return await new Soak(cluster, disk, options).run();
    } finally {
      disk?.thaw();
      await cluster.killAll();
      disk?.unmount();
      hosts?.close();
    }
  });
}

/** The settings of each member, including those that join later. */
function flagsOf(): readonly string[] {
  return [
    ["--max-txn-ops", String(TXN_OPS)],
    // Twice the defaults, so that a busy machine does not spend its time on elections.
    ["--election-ms", "1000", "--heartbeat-ms", "200"],
  ].flat();
}

class Soak {
  private readonly cluster: Cluster;
  private readonly disk: FreezableDisk | undefined;
  private readonly options: SoakOptions;
  private readonly begunMs = performance.now();
  /** How often each fault and each other notable event has occurred. */
  private readonly counts = new Map<string, number>();
  /** Each consensus group's term after the last fault. */
  private terms = new Map<string, number>();

  constructor(cluster: Cluster, disk: FreezableDisk | undefined, options: SoakOptions) {
    this.cluster = cluster;
    this.disk = disk;
    this.options = options;
  }

  async run(): Promise<string> {
    await this.recovers(new Map());
    let rounds = 0;
    do await this.round(++rounds);
    while (!this.isOver(rounds + 1));
    const counts = Array.from(this.counts, ([event, count]) => `${event}: ${count}`);
    return [`rounds: ${rounds}`, ...counts].join(", ");
  }

  private isOver(round: number): boolean {
    const { durationMs, signal } = this.options;
    return signal?.aborted === true || (round > 1 && performance.now() - this.begunMs > durationMs);
  }

  private async round(number: number): Promise<void> {
    const closers: (() => unknown)[] = [];
    const round: Round = {
      cluster: this.cluster,
      name: `round-${number}`,
      after: (close) => void closers.push(close),
      note: (event) => {
        this.count(event);
        this.print(`  ${event}`);
      },
    };
    const workloads = new Map<string, Workload>();
    try {
      try {
        for (const [name, start] of this.workloads) workloads.set(name, await start(round));
        await this.recovers(workloads);
        const faults = this.options.faults.map((name) => ({ name, place: Math.random() }));
        for (const { name } of faults.toSorted((a, b) => a.place - b.place)) {
          if (!this.isOver(number)) await this.inflict(name, round, workloads);
        }
      } finally {
        // Check the histories even if the cluster has not recovered. A violated guarantee is then reported instead of
        // the unavailability.
        await stopAll(workloads);
      }
      for (const [name, { verify }] of workloads) {
        if (verify !== undefined) await patiently(`the check of ${name}`, verify);
      }
      for (const name of NAMES) {
        // Search the log for diverged state, because a node repairs a divergence by itself and would otherwise hide it.
        const [line] = /^.*the state differs.*$/m.exec(this.cluster.log(name)) ?? [];
        assert.equal(line, undefined, `the digests of ${name} equal those of the others: ${line}`);
      }
      await using q = connect(this.cluster.endpoints());
      await patiently("etcd deletes the round", () => q.delete({ prefix: `${round.name}/` }));
      const sizes = Array.from(workloads, ([name, { progress }]) => `${name} ${progress()}`);
      this.print(`${round.name} has passed: ${sizes.join(", ")}`);
    } finally {
      await Promise.allSettled(closers.map(async (close) => close()));
    }
  }

  private get workloads(): readonly [string, (round: Round) => Workload | Promise<Workload>][] {
    return Object.entries({
      registers,
      revisions,
      watches,
      leases,
      znodes,
      "etcd-locks": locks("etcd"),
      "zookeeper-locks": locks("zookeeper"),
      "chubby-locks": locks("chubby"),
      documents,
    });
  }

  private async inflict(fault: string, round: Round, workloads: ReadonlyMap<string, Workload>): Promise<void> {
    const { disk, options } = this;
    const victim = NAMES[randomInt(NAMES.length)]!;
    const stage: Stage = { ...round, disk, victim, scale: options.scale };
    const begunMs = performance.now();
    this.count(fault);
    this.print(`${fault} (${victim})`);
    await FAULTS[fault]!(stage);
    const endedMs = performance.now();
    const state = await this.recovers(workloads);
    const [lasted, recovery] = [endedMs - begunMs, performance.now() - endedMs].map(seconds);
    this.print(`  lasted ${lasted}, all served ${recovery} later; ${state}`);
  }

  /**
   * Waits until all nodes are healthy and all workloads make progress again. Resolves to a description of the nodes.
   */
  private async recovers(workloads: ReadonlyMap<string, Workload>): Promise<string> {
    const reports = await patiently("all nodes are healthy", () => {
      return Promise.all(NAMES.map((name) => this.healthyReport(name)));
    });
    const before = new Map(Array.from(workloads, ([name, { progress }]) => [name, progress()]));
    await patiently("all clients go on", async () => {
      for (const name of NAMES) this.runs(name);
      const stuck = [...workloads].filter(([name, { progress }]) => progress() === before.get(name));
      if (stuck.length > 0) throw new Error(`stuck: ${stuck.map(([name]) => name).join(", ")}`);
    });
    const terms = new Map(reports[0]!.groups.map(({ name, term }) => [name, term]));
    const elected = [...terms].filter(([name, term]) => term !== this.terms.get(name));
    this.terms = terms;
    const bytes = [...reports.map(({ counters }) => counters.residentBytes), process.memoryUsage.rss()];
    const megabytes = bytes.map((each) => Math.round(each / 1e6)).join("/");
    return `new terms: ${elected.map(([name]) => name).join(" ") || "none"}; MB of nodes and clients: ${megabytes}`;
  }

  private async healthyReport(name: NodeName): Promise<Report> {
    this.runs(name);
    const report = (await this.cluster.ask(this.cluster.http(name))) as Report;
    assert.deepEqual([report.differences, report.failures], [[], {}], `the services of ${name} run`);
    if (!report.healthy) throw new Error(`${name}: ${report.reason}`);
    return report;
  }

  private runs(name: NodeName): void {
    const { isEnded, stderr } = this.cluster.process(name);
    assert.ok(!isEnded, `${name} has ended by itself:\n${stderr.slice(-2000)}`);
  }

  private count(event: string): void {
    this.counts.set(event, (this.counts.get(event) ?? 0) + 1);
  }

  private print(line: string): void {
    const [now, elapsed] = [new Date().toISOString(), seconds(performance.now() - this.begunMs)];
    this.options.print(`${now.slice(11, 19)} ${elapsed.padStart(8)}  ${line}`);
  }
}

/**
 * Stops all workloads.
 *
 * @throws the first violated guarantee or, if there is none, any other error.
 */
async function stopAll(workloads: ReadonlyMap<string, Workload>): Promise<void> {
  const stops = Array.from(workloads, ([name, { stop }]) => {
    return within(`the clients of ${name} stop`, stop(), PATIENCE_MS);
  });
  const errors = (await Promise.allSettled(stops)).flatMap((result) => {
    return result.status === "rejected" ? [result.reason as Error] : [];
  });
  if (errors.length > 0) throw errors.find((error) => !isUnavailability(error)) ?? errors[0]!;
}

/** Whether an error only means that something has taken too long. */
export function isUnavailability(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith("not within");
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

/**
 * Large Serf clusters with the `wan` profile, real or simulated, behind the one interface that the benchmark drives.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import { Program, run } from "@quorate/testkit/programs";
import { plainWire, Serf, serfDefaults, type SerfVocabulary, wan } from "quorate/gossip";
import { Simulation } from "quorate/lab";

import { cpuSeconds, residentMegabytes } from "../clusters.ts";
import { emptyView, type MemberView, noteChange, VICTIM } from "./member-view.ts";

/** The first members of a real cluster are HashiCorp's agents. */
export const AGENTS = 3;
/** The surviving members share this many processes. The victims have one more, so that they can be killed together. */
const PROCESSES = 2;

/** What the members have used so far. The simulator knows only their packets. */
export interface Usage {
  /** The UDP packets of all members. */
  readonly packets: number;
  /** The processor time and the memory of the measured members. */
  readonly cpuMs: number;
  readonly kilobytes: number;
}

export interface SerfCluster {
  /** The time in milliseconds. */
  readonly now: number;
  /** Starts the member with this number, which joins through an earlier one. */
  add(number: number, seed: number): void;
  wait(ms: number): Promise<void>;
  /** The views of the measured members, which are all but the victims and HashiCorp's agents. */
  views(): Promise<readonly MemberView[]>;
  /** How many members with this status each of HashiCorp's agents lists. */
  listedByAgents(status: "alive" | "failed"): Promise<readonly number[]>;
  usage(): Usage;
  /** Waits, and returns how many cores the busiest process with members has wanted meanwhile. */
  demandDuring(ms: number): Promise<number>;
  /** Sends the event `deploy` from the first member. */
  sendEvent(): Promise<void>;
  killVictims(): void;
  close(): Promise<void>;
}

/** A process that runs `member-worker.ts`, or its counterpart in Go. */
class Host {
  readonly child: ChildProcess;
  private readonly lines: AsyncIterator<string>;

  constructor([program, ...args]: readonly string[]) {
    // A host ends when its input does, so none outlives this process.
    this.child = spawn(program!, args, { stdio: ["pipe", "pipe", "inherit"] });
    this.lines = createInterface(this.child.stdout!)[Symbol.asyncIterator]();
  }

  send(line: string): void {
    this.child.stdin!.write(`${line}\n`);
  }

  /**
   * The time for which the process's threads have run, or have waited for a core. The waiting counts because a process
   * on a crowded machine is overloaded although it gets little CPU time.
   */
  wantedMs(): number {
    const threads = `/proc/${this.child.pid}/task`;
    let ns = 0;
    for (const thread of readdirSync(threads)) {
      const [running, waiting] = readFileSync(`${threads}/${thread}/schedstat`, "utf8").split(" ").map(Number);
      ns += running! + waiting!;
    }
    return ns / 1e6;
  }

  async views(): Promise<readonly MemberView[]> {
    this.send("report");
    const line = await this.lines.next();
    if (line.done === true) throw new Error("a process with members has ended");
    return JSON.parse(line.value) as MemberView[];
  }
}

export class RealCluster implements SerfCluster {
  private readonly names: readonly string[];
  private readonly hosts: readonly Host[];
  private readonly victims: Host;
  private readonly agents: Program[] = [];
  /** The second byte of all addresses. It is random, so that the ports of an earlier run are not in the way. */
  private readonly network = randomInt(1, 255);
  private readonly serf = peerFile("hashicorp-serf", "serf");

  /** @param command - Starts a process that hosts members. */
  constructor(names: readonly string[], command: readonly string[]) {
    this.names = names;
    this.hosts = Array.from({ length: PROCESSES }, () => new Host(command));
    this.victims = new Host(command);
  }

  get now(): number {
    return Date.now();
  }

  add(number: number, seed: number): void {
    const [name, host] = [this.names[number]!, this.hostOf(number)];
    if (number >= AGENTS) {
      const process = name.startsWith(VICTIM) ? this.victims : this.hosts[number % PROCESSES]!;
      return process.send(`add ${name} ${host} ${this.hostOf(seed)}`);
    }
    const flags = [`-node=${name}`, `-bind=${host}`, `-rpc-addr=${host}:7373`, "-profile=wan", "-log-level=err"];
    const join = number === 0 ? [] : [`-retry-join=${this.hostOf(seed)}`, "-retry-interval=1s"];
    this.agents.push(new Program(this.serf, ["agent", ...flags, ...join]));
  }

  wait(ms: number): Promise<void> {
    return pause(ms);
  }

  async views(): Promise<readonly MemberView[]> {
    return (await Promise.all(this.hosts.map((host) => host.views()))).flat();
  }

  listedByAgents(status: string): Promise<readonly number[]> {
    const count = async (number: number) =>
      (await this.ask(number, "members", `-status=${status}`)).split("\n").length - 1;
    return Promise.all(this.agents.map((_, number) => count(number)));
  }

  usage(): Usage {
    const pids = this.hosts.map(({ child }) => child.pid!);
    // The fourth figure is OutDatagrams, which counts those of the whole machine.
    const packets = Number(/^Udp:(?: \d+){3} (\d+)/m.exec(readFileSync("/proc/net/snmp", "utf8"))![1]);
    const megabytes = residentMegabytes(pids).reduce((sum, each) => sum + each);
    return { packets, cpuMs: 1000 * cpuSeconds(pids), kilobytes: 1024 * megabytes };
  }

  async demandDuring(ms: number): Promise<number> {
    const before = this.hosts.map((host) => host.wantedMs());
    await pause(ms);
    return Math.max(...this.hosts.map((host, i) => host.wantedMs() - before[i]!)) / ms;
  }

  async sendEvent(): Promise<void> {
    await this.ask(0, "event", "-coalesce=false", "deploy", "v1");
  }

  killVictims(): void {
    this.victims.child.kill("SIGKILL");
  }

  async close(): Promise<void> {
    for (const { child } of [...this.hosts, this.victims]) child.stdin!.end();
    await Promise.all(this.agents.map((agent) => agent.killed()));
  }

  private hostOf(number: number): string {
    return `127.${this.network}.${Math.floor(number / 250)}.${(number % 250) + 1}`;
  }

  private async ask(agent: number, command: string, ...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await run(this.serf, [command, `-rpc-addr=${this.hostOf(agent)}:7373`, ...args]);
    if (status !== 0) throw new Error(`serf ${command} has failed: ${stdout}${stderr}`);
    return stdout;
  }
}

/** Counts the packets that the simulated members receive, which are all that are sent until the victims are killed. */
class CountingSerf extends Serf {
  packets = 0;

  override onMessage(...[ctx, from, message]: Parameters<Serf["onMessage"]>): void {
    if (message.type === "packet") this.packets++;
    super.onMessage(ctx, from, message);
  }
}

/** The same protocol code in the simulator: 1 ms between members, no loss, and no limit on processor time. */
export class SimulatedCluster implements SerfCluster {
  private readonly names: readonly string[];
  private readonly simulation: Simulation<SerfVocabulary, CountingSerf>;
  private readonly seen: ReadonlyMap<string, MemberView>;

  constructor(names: readonly string[]) {
    this.names = names;
    this.seen = new Map(names.map((name) => [name, emptyView()]));
    this.simulation = new Simulation<SerfVocabulary, CountingSerf>({
      seed: 1,
      nodes: names,
      latencyMs: [1, 1],
      create: (name) => new CountingSerf(serfDefaults(wan({ name, wire: plainWire }))),
      onOutput: (name, output) => {
        const view = this.seen.get(name)!;
        if (output.type === "userEvent") view.heardAt = this.now;
        if (output.type === "members")
          for (const member of output.members) noteChange(view, output.change, member.name);
      },
    });
  }

  get now(): number {
    return this.simulation.now;
  }

  add(number: number, seed: number): void {
    if (number === 0) return;
    this.simulation.request(this.names[number]!, { type: "join", addresses: [this.names[seed]!], replay: false });
  }

  async wait(ms: number): Promise<void> {
    this.simulation.runFor(ms);
  }

  async views(): Promise<readonly MemberView[]> {
    return this.names.slice(AGENTS).flatMap((name) => (name.startsWith(VICTIM) ? [] : this.seen.get(name)!));
  }

  async listedByAgents(): Promise<readonly number[]> {
    return [];
  }

  usage(): Usage {
    const packets = this.names.reduce((sum, name) => sum + (this.simulation.process(name)?.packets ?? 0), 0);
    return { packets, cpuMs: Number.NaN, kilobytes: Number.NaN };
  }

  async demandDuring(ms: number): Promise<number> {
    this.simulation.runFor(ms);
    return 0;
  }

  async sendEvent(): Promise<void> {
    const event = { type: "userEvent", name: "deploy", payload: Buffer.from("v1"), coalesce: false } as const;
    this.simulation.request(this.names[0]!, event);
  }

  killVictims(): void {
    for (const name of this.names) if (name.startsWith(VICTIM)) this.simulation.crash(name);
  }

  async close(): Promise<void> {}
}

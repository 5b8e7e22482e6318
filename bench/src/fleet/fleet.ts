/**
 * A load test with many clients. Each client has its own connection, a lease or session, a registration, a watch on its
 * own key and a watch on a shared key. The keys change while the clients of a killed member reconnect, and every client
 * must still receive the changes.
 */

import { setTimeout as pause } from "node:timers/promises";

import { within } from "@quorate/testkit/wait";

import { cpuSeconds, residentMegabytes } from "../clusters.ts";
import { FleetChecker } from "./checker.ts";
import { type Client, type Operator, ownKey, SHARED_KEY } from "./protocol.ts";
import type { System } from "./systems.ts";

export interface FleetOptions {
  readonly clients: number;
  /** Time to live of each lease or session. It must be a whole number of seconds. */
  readonly ttlMs: number;
}

export interface Phase {
  readonly name: string;
  readonly seconds: number;
  /** CPU time of all members together during the phase. */
  readonly cpuSeconds: number;
  /** Resident memory of all members together at the end of the phase. */
  readonly megabytes: number;
}

export interface FleetResult {
  readonly phases: readonly Phase[];
  /** A description of each lost lease, session or event. */
  readonly losses: readonly string[];
}

const MEMBERS = [0, 1, 2];
/** Limit on concurrency: how many clients join at once, and how many changes are in flight. */
const AT_ONCE = 250;
/** A change counts as lost if a client has not received it within this time. */
const EVENT_MS = 90_000;
const PHASE_MS = 600_000;
const POLL_MS = 100;
/** How late a server may be in expiring a lease or session, after its time to live has run out. */
const EXPIRY_MS = 3000;

export class Fleet {
  private readonly system: System;
  private readonly ttlMs: number;
  private readonly checker: FleetChecker;
  private readonly operator: Operator;
  private readonly clients: readonly Client[];
  private readonly phases: Phase[] = [];
  /** Processor time of the processes that were killed. */
  private killedSeconds = 0;
  /** The member that was killed last, and so has no clients. */
  private restarted: number | undefined;

  constructor(system: System, { clients, ttlMs }: FleetOptions) {
    const { protocol, endpoints } = system;
    this.system = system;
    this.ttlMs = ttlMs;
    this.checker = new FleetChecker(clients, protocol.reportsEachVersion);
    this.operator = protocol.operator(endpoints);
    this.clients = Array.from({ length: clients }, (_, number) =>
      protocol.client({
        endpoints,
        number,
        ttlMs,
        onVersion: (key, version) => this.checker.onVersion(number, key, version),
        onLoss: (what) => this.checker.onLoss(number, what),
      }),
    );
  }

  /** Runs the phases in order, and stops after the first phase in which a client loses something. */
  async run(): Promise<FleetResult> {
    const { system, operator, clients, checker } = this;
    try {
      await operator.prepare();
      await this.phase("join", () => this.forEachClient((number) => clients[number]!.join()));
      await this.phase("change", () => this.change());
      await this.phase("kill the leader", async () => this.changeWithout(await system.leader()));
      await this.phase("restart a follower", () => this.restartFollower());
      await this.phase("renew", () => this.outlive());
      return { phases: this.phases, losses: checker.losses };
    } finally {
      for (const each of [operator, ...clients]) each.close();
    }
  }

  private async phase(name: string, work: () => Promise<void>): Promise<void> {
    if (this.checker.losses.length > 0) return;
    const [began, cpuBefore] = [performance.now(), this.cpuSeconds()];
    await within(`the phase "${name}" ends`, Promise.race([work(), this.checker.failed]), PHASE_MS);
    // A loss can end the phase while a member is down, and a process that has ended cannot be measured.
    if (this.checker.losses.length > 0) return;
    this.phases.push({
      name,
      seconds: (performance.now() - began) / 1000,
      cpuSeconds: this.cpuSeconds() - cpuBefore,
      megabytes: residentMegabytes(this.pids()).reduce((sum, each) => sum + each),
    });
  }

  /**
   * Changes the key that all clients watch, and each client's own key. Then waits until all clients have seen the new
   * versions.
   */
  private async change(): Promise<void> {
    const { operator, checker } = this;
    const change = async (key: string) => checker.onWritten(key, await operator.change(key));
    await change(SHARED_KEY);
    await this.forEachClient((number) => change(ownKey(number)));
    const deadline = performance.now() + EVENT_MS;
    while (checker.losses.length === 0) {
      const { lagging } = checker;
      if (lagging === undefined) return;
      if (performance.now() > deadline) checker.losses.push(lagging);
      await pause(POLL_MS);
    }
  }

  /** Kills a member, changes all keys while it is down, and restarts it. */
  private async changeWithout(member: number): Promise<void> {
    const process = this.system.process(member);
    this.killedSeconds += cpuSeconds([process.pid]);
    await process.killed();
    await this.change();
    await this.system.start(member);
    this.restarted = member;
  }

  private async restartFollower(): Promise<void> {
    const leader = await this.system.leader();
    const follower = MEMBERS.find((member) => member !== leader && member !== this.restarted)!;
    await this.changeWithout(follower);
  }

  /**
   * Waits long enough for any lease or session that was not renewed to expire, then checks that no registration is
   * missing.
   */
  private async outlive(): Promise<void> {
    await pause(this.ttlMs + EXPIRY_MS);
    const missing = this.clients.length - (await this.operator.registered());
    if (missing !== 0) this.checker.losses.push(`${missing} registrations are missing`);
  }

  private async forEachClient(work: (number: number) => Promise<void>): Promise<void> {
    const numbers = this.clients.keys();
    const worker = async (): Promise<void> => {
      for (const number of numbers) await work(number);
    };
    await Promise.all(Array.from({ length: AT_ONCE }, worker));
  }

  private cpuSeconds(): number {
    return this.killedSeconds + cpuSeconds(this.pids());
  }

  private pids(): readonly number[] {
    return MEMBERS.map((member) => this.system.process(member).pid);
  }
}

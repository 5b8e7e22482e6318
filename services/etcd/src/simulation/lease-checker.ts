/**
 * Checks that no lease expires early. A lease may expire once a full TTL has passed on some leader's clock, counted
 * from when the client sent its last acknowledged renewal. Clocks drift and jump, so time is measured separately for
 * each node. Only the time during which that node knows a leader counts.
 */

import type { NodeId } from "@quorate/kernel";
import type { GatewayHost } from "@quorate/simulation";

import type { EtcdStore } from "../state/store.ts";
import type { EtcdRun } from "./frames.ts";

export const TTL_SECONDS = 3;
/**
 * The interval at which a gateway checks whether there is a leader. If a leader appears during an interval, the whole
 * interval counts as time with a leader.
 */
const SAMPLE_MS = 60;

/**
 * A point in time, as the clocks of all nodes see it. For each node, it holds the total milliseconds during which that
 * node has known a leader.
 */
type Moment = readonly number[];

class NodeTime {
  countedMs = 0;
  /** The value of `countedMs` when this node last was the leader. */
  ledMs = 0;
  private lastMs: number | undefined;
  /** Start and end of the last gap between two steps of this node that was longer than `SAMPLE_MS`. */
  private gapMs: readonly [number, number] = [0, 0];
  /** The node's clock time up to which `countedMs` is up to date. */
  private untilMs = 0;
  private hadLeader = false;

  onStep(nowMs: number, hasLeader: boolean): void {
    if (this.lastMs === undefined) this.untilMs = nowMs;
    // Remember a long gap since the last step, which a pause or a clock jump causes. The gateway could not check for a
    // leader during the gap.
    else if (nowMs - this.lastMs > SAMPLE_MS) this.gapMs = [this.lastMs, nowMs];
    this.lastMs = nowMs;
    if (hasLeader && !this.hadLeader) {
      const [startMs, endMs] = this.gapMs;
      const sinceMs = nowMs - endMs <= SAMPLE_MS ? startMs : nowMs;
      this.untilMs = Math.max(this.untilMs, sinceMs - SAMPLE_MS);
    }
    if (hasLeader || this.hadLeader) {
      this.countedMs += nowMs - this.untilMs;
      this.untilMs = nowMs;
    }
    this.hadLeader = hasLeader;
  }
}

export class LeaseChecker {
  private readonly run: EtcdRun;
  private readonly times: ReadonlyMap<NodeId, NodeTime>;
  private readonly renewals = new Map<string, Moment>();
  /** For each lease that has ended, the moment when it expired, or undefined if it was revoked. */
  private readonly ends = new Map<string, Moment | undefined>();

  constructor(run: EtcdRun) {
    this.run = run;
    this.times = new Map(run.nodes.map((node) => [node, new NodeTime()]));
  }

  /** The granted leases that have not ended. */
  get live(): readonly string[] {
    return [...this.renewals.keys()].filter((id) => !this.hasEnded(id));
  }

  hasEnded(id: string): boolean {
    return this.ends.has(id);
  }

  onStep({ node, clock, group }: GatewayHost<EtcdStore>): void {
    const time = this.times.get(node)!;
    time.onStep(clock.now(), group.log.leader !== undefined);
    if (group.isLeader) time.ledMs = time.countedMs;
  }

  /** Records that a client sends a grant or a renewal. Returns a function that checks the TTL in the response. */
  onRenewal(id: string): (ttl: number) => void {
    const sent = this.moment("countedMs");
    const hadEnded = this.hasEnded(id);
    return (ttl) => {
      if (ttl === 0) return this.onNotFound(id);
      if (hadEnded) this.run.violated("leases", `lease ${id} is renewed after its end`);
      this.renewals.set(id, sent);
      this.check(id);
    };
  }

  onNotFound(id: string): void {
    if (!this.hasEnded(id)) this.run.violated("leases", `lease ${id} exists, but is not found`);
  }

  onEnded(id: string, isExpiry: boolean): void {
    if (isExpiry) this.run.mark("expired");
    this.ends.set(id, isExpiry ? this.moment("ledMs") : undefined);
    this.check(id);
  }

  private check(id: string): void {
    const [renewed, expired] = [this.renewals.get(id), this.ends.get(id)];
    if (renewed === undefined || expired === undefined) return;
    const livedMs = Math.max(...expired.map((ms, node) => ms - renewed[node]!));
    if (livedMs >= TTL_SECONDS * 1000) return;
    const text = `lease ${id} of ${TTL_SECONDS} s expires after ${livedMs} ms with a leader`;
    this.run.violated("leases", text);
  }

  private moment(field: "countedMs" | "ledMs"): Moment {
    return Array.from(this.times.values(), (time) => time[field]);
  }
}

/**
 * The phi accrual failure detector (Hayashibara, Défago, Yared, Katayama 2004) on gossiped heartbeats, as in Cassandra.
 * Each node counts its own heartbeats, and gossips the highest count that it knows for every node. A node's suspicion
 * level, phi, grows with the time since its count last increased, relative to the usual interval.
 *
 * If the intervals are exponentially distributed with mean m, a pause of length t has the probability e^(-t/m). Phi is
 * -log10 of that probability, which is t / (m ln 10). The paper fits a normal distribution instead. We use Cassandra's
 * exponential one because it needs no function that differs between JavaScript engines.
 */

import type { Context, NodeId, Process, VocabularyOf } from "@quorate/kernel";

import type { FailureDetector } from "../detector.ts";

export interface PhiConfig {
  readonly peers: readonly NodeId[];
  /** Interval between heartbeats, each of which is gossiped. */
  readonly beatMs: number;
  /** Number of random nodes that each heartbeat is gossiped to. */
  readonly fanout: number;
  /**
   * A node counts as failed once its phi reaches this value. At 8, one pause in 10^8 is mistaken for a failure, if
   * pauses are exponentially distributed.
   */
  readonly threshold: number;
  /** Number of heartbeat intervals that the mean is taken over. */
  readonly window: number;
}

export const PHI_DEFAULTS: Omit<PhiConfig, "peers"> = Object.freeze({
  beatMs: 1000,
  fanout: 1,
  threshold: 8,
  window: 1000,
});

type Beats = readonly (readonly [node: NodeId, count: number])[];

export type PhiVocabulary = VocabularyOf<{
  /**
   * Gossips the highest heartbeat count known for each node. If `ask` is set, the receiver replies with any higher
   * counts that it knows.
   */
  Message: { readonly type: "beats"; readonly beats: Beats; readonly ask: boolean };
  Timer: "beat";
  /**
   * How many times this node has started. Heartbeat counts are based on this number, so that they keep increasing after
   * a restart.
   */
  Record: { readonly starts: number };
  Output: { readonly type: "gone" | "back"; readonly node: NodeId };
}>;

interface Arrivals {
  readonly count: number;
  readonly at: number;
  /** Sum and number of the intervals in the average. */
  readonly sumMs: number;
  readonly intervals: number;
  readonly gone: boolean;
}

/**
 * After each restart, a node's heartbeat count begins at the next multiple of this number. No process runs long enough
 * to send that many heartbeats.
 */
const BEATS_PER_START = 0x1_0000_0000;

export class PhiAccrual implements Process<PhiVocabulary>, FailureDetector {
  private readonly config: PhiConfig;
  private starts = 0;
  private beat = 0;
  private readonly arrivals: Map<NodeId, Arrivals> = new Map();

  constructor(config: PhiConfig) {
    this.config = Object.freeze({ ...config });
  }

  recover({ starts }: PhiVocabulary["Record"]): void {
    this.starts = starts;
  }

  onStart(ctx: Context<PhiVocabulary>): void {
    ctx.persist({ starts: ++this.starts });
    this.beat = this.starts * BEATS_PER_START;
    const { beatMs, peers } = this.config;
    for (const node of peers) {
      if (node === ctx.self) continue;
      // Assume a long first interval between heartbeats, so that the suspicion level stays low until the average has
      // settled.
      this.arrivals.set(node, { count: 0, at: ctx.now, sumMs: 2 * beatMs, intervals: 1, gone: false });
    }
    ctx.setTimer("beat", 1, beatMs);
  }

  onTimer(ctx: Context<PhiVocabulary>): void {
    ctx.setTimer("beat", this.config.beatMs);
    this.beat++;
    const beats: [NodeId, number][] = [[ctx.self, this.beat]];
    for (const [node, { count }] of this.arrivals) if (count > 0) beats.push([node, count]);
    const others = [...this.arrivals.keys()];
    for (let i = 0; i < this.config.fanout && others.length > 0; i++) {
      const [to] = others.splice(ctx.choose(others.length), 1);
      ctx.send(to!, { type: "beats", beats, ask: true });
    }
    this.updateSuspicion(ctx);
  }

  onMessage(ctx: Context<PhiVocabulary>, from: NodeId, { beats, ask }: PhiVocabulary["Message"]): void {
    if (ask) this.answer(ctx, from, new Map(beats));
    for (const [node, count] of beats) {
      const known = this.arrivals.get(node);
      if (known === undefined || count <= known.count) continue;
      this.arrivals.set(node, this.after(known, count, ctx.now));
      if (known.gone) ctx.outputEagerly({ type: "back", node });
    }
  }

  private answer(ctx: Context<PhiVocabulary>, to: NodeId, known: ReadonlyMap<NodeId, number>): void {
    const beats: [NodeId, number][] = [[ctx.self, this.beat]];
    for (const [node, { count }] of this.arrivals) {
      if (count > (known.get(node) ?? 0)) beats.push([node, count]);
    }
    ctx.send(to, { type: "beats", beats, ask: false });
  }

  private after(known: Arrivals, count: number, now: number): Arrivals {
    const { window } = this.config;
    // Approximate a sliding window: once it is full, subtract the average interval before adding the new one.
    const full = known.intervals >= window;
    const sumMs = known.sumMs * (full ? 1 - 1 / window : 1) + (now - known.at);
    return { count, at: now, sumMs, intervals: full ? window : known.intervals + 1, gone: false };
  }

  private updateSuspicion(ctx: Context<PhiVocabulary>): void {
    for (const [node, known] of this.arrivals) {
      if (known.gone || this.phiOf(known, ctx.now) < this.config.threshold) continue;
      this.arrivals.set(node, { ...known, gone: true });
      ctx.outputEagerly({ type: "gone", node });
    }
  }

  private phiOf({ at, sumMs, intervals }: Arrivals, now: number): number {
    return (now - at) / ((sumMs / intervals) * Math.LN10);
  }

  /** Phi of a node at the time `now`. */
  phi(node: NodeId, now: number): number | undefined {
    const known = this.arrivals.get(node);
    return known === undefined ? undefined : this.phiOf(known, now);
  }

  opinionOf(node: NodeId): "present" | "gone" | "unknown" {
    const known = this.arrivals.get(node);
    if (known === undefined) return "unknown";
    return known.gone ? "gone" : "present";
  }
}

/**
 * Keeps a node's recent history for the status page: its latest events, and samples of its metrics from the last
 * fifteen minutes.
 */

import type { Group, Node, NodeEvent } from "@quorate/host";
import { memoryBytes } from "@quorate/net";
import * as v from "valibot";

import { describe } from "./events.ts";

const INTERVAL_MS = 5000;
/** Number of samples to keep, which covers fifteen minutes. */
const SAMPLES = 180;
const EVENTS = 100;

export interface Sample {
  /** When the sample was taken, in milliseconds since 1970. */
  readonly atMs: number;
  /** Entries per second that the state machines of this node have applied. */
  readonly entries: number;
  /** Median and 99th percentile latency of the writes that clients sent to this node. Null if there were no writes. */
  readonly medianMs: number | null;
  readonly p99Ms: number | null;
  /** Mean duration of a durable write to the log. Null if there were no writes. */
  readonly syncMs: number | null;
  readonly residentBytes: number;
}

interface PastEvent {
  readonly atMs: number;
  /** The group that the event concerns, or "" if it concerns the whole node. */
  readonly group: string;
  readonly text: string;
}

/** A node's samples and events, oldest first. */
export interface NodeHistory {
  readonly name: string;
  /** The memory that the node may use. */
  readonly memoryBytes: number;
  readonly samples: readonly Sample[];
  readonly events: readonly PastEvent[];
}

const finiteNumber = v.pipe(v.number(), v.finite());
const text = v.pipe(v.string(), v.maxLength(1000));
const historySchema: v.GenericSchema<unknown, NodeHistory> = v.object({
  name: text,
  memoryBytes: finiteNumber,
  samples: v.array(
    v.object({
      atMs: finiteNumber,
      entries: finiteNumber,
      medianMs: v.nullable(finiteNumber),
      p99Ms: v.nullable(finiteNumber),
      syncMs: v.nullable(finiteNumber),
      residentBytes: finiteNumber,
    }),
  ),
  events: v.array(v.object({ atMs: finiteNumber, group: text, text })),
});

/** Validates a history that another node sent. Returns undefined if the value has the wrong shape. */
export function parseHistory(value: unknown): NodeHistory | undefined {
  const result = v.safeParse(historySchema, value);
  return result.success ? result.output : undefined;
}

/** Totals since the start of the node. */
interface Totals {
  readonly atMs: number;
  readonly entries: number;
  readonly syncs: number;
  readonly syncSeconds: number;
}

/** The parts of a node that the history reads. */
interface Observed extends Pick<Node, "name"> {
  readonly groups: readonly (Pick<Group<unknown>, "appliedIndex"> & {
    readonly latencies: Pick<Group<unknown>["latencies"], "take">;
  })[];
  readonly metrics: Pick<Node["metrics"], "syncSeconds">;
}

export class History {
  private readonly node: Observed;
  private readonly samples: Sample[] = [];
  private readonly events: PastEvent[] = [];
  private last: Totals | undefined;
  private timer: NodeJS.Timeout | undefined;

  constructor(node: Observed) {
    this.node = node;
  }

  start(): void {
    this.add("", "started");
    this.timer = setInterval(() => this.sample(), INTERVAL_MS);
    this.timer.unref();
  }

  stop(): void {
    clearInterval(this.timer);
  }

  /** Adds a protocol event to the history, unless it is of a type that the status page does not show. */
  note(event: NodeEvent): void {
    // Installing a snapshot makes the applied index jump. Start a new measurement, so that the jump does not show as
    // throughput.
    if (event.note.type === "restored") this.last = undefined;
    const sentence = describe(event);
    if (sentence !== undefined) this.add(event.group, sentence);
  }

  read(): NodeHistory {
    const { node, samples, events } = this;
    return { name: node.name, memoryBytes: memoryBytes(), samples, events };
  }

  /** Records an event that is already described by a sentence. Pass "" as `group` if it concerns the whole node. */
  add(group: string, sentence: string): void {
    this.events.push({ atMs: Date.now(), group, text: sentence });
    if (this.events.length > EVENTS) this.events.shift();
  }

  private sample(): void {
    const { groups } = this.node;
    const now = this.totals();
    const { last } = this;
    this.last = now;
    const latencies = groups.flatMap((group) => group.latencies.take()).toSorted((a, b) => a - b);
    if (last === undefined) return;
    const syncs = now.syncs - last.syncs;
    this.samples.push({
      atMs: now.atMs,
      // The total of applied entries drops when a group is closed, so keep the rate from going negative.
      entries: Math.max(0, (now.entries - last.entries) / ((now.atMs - last.atMs) / 1000)),
      medianMs: latencies[Math.floor(latencies.length / 2)] ?? null,
      p99Ms: latencies[Math.floor(latencies.length * 0.99)] ?? null,
      syncMs: syncs === 0 ? null : ((now.syncSeconds - last.syncSeconds) * 1000) / syncs,
      residentBytes: process.memoryUsage.rss(),
    });
    if (this.samples.length > SAMPLES) this.samples.shift();
  }

  private totals(): Totals {
    const { groups, metrics } = this.node;
    return {
      atMs: Date.now(),
      entries: groups.reduce((sum, { appliedIndex }) => sum + appliedIndex, 0),
      syncs: metrics.syncSeconds.count,
      syncSeconds: metrics.syncSeconds.sum,
    };
  }
}

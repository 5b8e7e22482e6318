/** One generation of a virtual log: the log of one engine, with the context that connects it to the virtual log. */

import { type Context, Embedded, type Embedding, invariant, type RequestId } from "@quorate/kernel";

import type { Generation, Index, SnapshotMeta } from "../log/entry.ts";
import {
  isSnapshot,
  type LogOutput,
  type LogRequest,
  type LogResponse,
  type LogVocabulary,
  type OrderedLog,
} from "../log/ordered-log.ts";
import type { VirtualLogMessage, VirtualLogRecord, VirtualLogVocabulary } from "./messages.ts";

export type Ctx = Context<VirtualLogVocabulary>;

/**
 * The generation number before any engine switch. In this generation, messages, records and timers carry no extra
 * prefix.
 */
export const FIRST = 1;

export class Loglet implements Embedding<VirtualLogVocabulary, LogVocabulary> {
  readonly generation: Generation;
  readonly log: OrderedLog<LogVocabulary>;
  /** Index of the last entry before this engine's part of the log. */
  readonly start: Index;
  /** Index of the last entry in this engine's part of the log. Set once the next engine has taken over. */
  end: Index | undefined;
  /** Ticks of the retire timer since the next engine took over. After too many ticks, this log is dropped. */
  ticks = 0;
  /**
   * The requests that this engine's log has not answered yet. Proposals need no tracking, because all of them are
   * answered by the time the log ends.
   */
  private readonly requests: Map<RequestId, LogRequest["type"]> = new Map();
  private outputs: LogOutput[] = [];

  constructor(generation: Generation, log: OrderedLog<LogVocabulary>, start: Index) {
    this.generation = Object.freeze(generation);
    this.log = log;
    this.start = start;
  }

  context(ctx: Ctx): Context<LogVocabulary> {
    return new Embedded<VirtualLogVocabulary, LogVocabulary>(ctx, this);
  }

  /** Starts the log. If `campaigns` is true, this node campaigns at once instead of waiting for a timeout. */
  run(ctx: Ctx, campaigns: boolean): void {
    this.log.onStart(campaigns ? new ImmediateTimers(ctx, this) : this.context(ctx));
  }

  request(ctx: Ctx, id: RequestId, request: LogRequest): void {
    const { type } = request;
    if (type === "read" || type === "transfer" || type === "reconfigure" || type === "seal") {
      this.requests.set(id, type);
    }
    this.log.onRequest?.(this.context(ctx), id, request);
  }

  /** The outputs of the log since the last call. */
  takeOutputs(): readonly LogOutput[] {
    const { outputs } = this;
    if (outputs.length > 0) this.outputs = [];
    return outputs;
  }

  /** Rejects the unanswered requests when this engine's log is dropped after an engine switch (virtual-log-G8). */
  abandonRequests(ctx: Ctx, leader: string | undefined): void {
    for (const [id, type] of this.requests) {
      const definite = type === "read";
      ctx.reply(id, { type: "rejected", reason: "lostLeadership", leader, definite });
    }
    this.requests.clear();
  }

  // The context for the embedded log.

  message(message: LogVocabulary["Message"]): VirtualLogMessage {
    return { type: "inner", generation: this.generation, message };
  }

  timer(timer: string): string {
    const { number } = this.generation;
    return number === FIRST ? timer : `${number}:${timer}`;
  }

  record(record: LogVocabulary["Record"]): VirtualLogRecord {
    return recordOf(this.generation, record);
  }

  output(_ctx: Ctx, value: LogOutput): void {
    this.outputs.push(value);
  }

  reply(ctx: Ctx, id: RequestId, response: LogResponse): void {
    const type = this.requests.get(id);
    this.requests.delete(id);
    const isSealed = response.type === "rejected" && response.reason === "sealed";
    const isChange = type === "seal" || type === "reconfigure";
    // During an engine switch, refuse a change as `pending` instead of `sealed`, because a retry can succeed once the
    // next engine has taken over.
    const pending = { type: "changeRefused", problem: "pending", node: undefined } as const;
    ctx.reply(id, isSealed && isChange ? pending : response);
  }

  note(note: LogVocabulary["Note"]): LogVocabulary["Note"] {
    return note;
  }

  checkpoint(): void {
    invariant(false, "a log offers no checkpoints of its own");
  }
}

/** A context with timers that fire at once. */
class ImmediateTimers extends Embedded<VirtualLogVocabulary, LogVocabulary> {
  override setTimer(timer: string): void {
    super.setTimer(timer, 0);
  }
}

export function recordOf(generation: Generation, record: LogVocabulary["Record"]): VirtualLogRecord {
  if (!isSnapshot(record)) return { type: "inner", generation, record };
  return { type: "snapshot", meta: { ...record.meta, generation } };
}

/** Returns a snapshot's metadata without the generation, as an engine expects it. */
export function withoutGeneration(meta: SnapshotMeta): SnapshotMeta {
  const { index, term, configuration, configurationIndex, sealed } = meta;
  return { index, term, configuration, configurationIndex, sealed };
}

/** Splits a timer's name into the generation number of the log that set it, and the engine's own name for the timer. */
export function timerParts(name: string): readonly [generation: number, timer: string] {
  const colon = name.indexOf(":");
  return colon < 0 ? [FIRST, name] : [Number(name.slice(0, colon)), name.slice(colon + 1)];
}

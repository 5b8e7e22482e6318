/**
 * A process that runs the programs it receives and reports all events. It does not depend on any
 * driver. The suite checks these reports.
 */

import { unreachable } from "../invariant.ts";
import type { Context, NodeId, Position, Process, RequestId } from "../process.ts";
import {
  type Effect,
  bodyOf,
  isBodyOf,
  type ScriptMessage,
  type ScriptRecord,
  type Program,
  type ScriptVocabulary,
  type Report,
} from "./script.ts";

type Ctx = Context<ScriptVocabulary>;
type PlainMessage = Extract<ScriptMessage, { type: "plain" }>;

/** A program that is saved to run in a later step. A `reply` effect in the program answers `request`. */
interface Task {
  readonly next: Program;
  readonly request: RequestId | undefined;
}

interface TimedTask extends Task {
  readonly delayMs: number;
  readonly jitterMs: number;
  readonly times: number;
}

/** Counts the iterators that the driver has opened and closed to read a process's checkpoints. */
export interface Readers {
  opened: number;
  closed: number;
}

/** Bytes of padding in each record, so that the tests exercise the drivers' buffers. */
const RECORD_BYTES = 64;

export class Scripted implements Process<ScriptVocabulary> {
  /** The texts that this process has recovered, followed by those that it has persisted since. */
  texts: string[] = [];
  readonly readers: Readers = { opened: 0, closed: 0 };
  private readonly records: ScriptRecord[] = [];
  private readonly messages: PlainMessage[] = [];
  private readonly timers: Map<string, TimedTask> = new Map();
  private readonly idle: Task[] = [];
  private readonly durable: { readonly position: Position; readonly task: Task }[] = [];
  /** Position of the last record; 0 before the first. */
  private position: Position = 0;
  /** Number of handler calls. */
  private step = 0;
  /** Whether a handler is running. */
  private busy = false;

  recover(record: ScriptRecord): void {
    this.records.push(record);
    switch (record.type) {
      case "text":
        this.texts.push(record.text);
        return;
      case "image":
        this.texts.push(...record.texts);
        return;
      case "part":
        throw new Error("a scripted process has no parts");
      default:
        unreachable(record);
    }
  }

  onStart(ctx: Ctx): void {
    this.begin(ctx, { type: "started", records: [...this.records] });
    this.busy = false;
  }

  onMessage(ctx: Ctx, from: NodeId, message: ScriptMessage): void {
    if (message.type === "part") return;
    this.begin(ctx, { type: "message", from, text: message.text });
    this.messages.push(message);
    this.run(ctx, message.next, undefined);
    this.busy = false;
  }

  onTimer(ctx: Ctx, name: string): void {
    this.begin(ctx, { type: "timer", name });
    const task = this.timers.get(name);
    this.timers.delete(name);
    if (task !== undefined) {
      const { delayMs, jitterMs, next, request } = task;
      const times = task.times - 1;
      const again: Effect = { type: "setTimer", name, delayMs, jitterMs, times, next };
      if (times > 0) this.perform(ctx, again, request);
      this.run(ctx, next, request);
    }
    this.busy = false;
  }

  onRequest(ctx: Ctx, id: RequestId, program: Program): void {
    this.begin(ctx, { type: "request", id });
    this.run(ctx, program, id);
    this.busy = false;
  }

  onDurable(ctx: Ctx, position: Position): void {
    this.begin(ctx, { type: "durable", position });
    while (this.durable[0] !== undefined && this.durable[0].position <= position) {
      const { task } = this.durable.shift()!;
      this.run(ctx, task.next, task.request);
    }
    this.busy = false;
  }

  onIdle(ctx: Ctx): void {
    this.begin(ctx, { type: "idle" });
    for (const { next, request } of this.idle.splice(0)) this.run(ctx, next, request);
    this.busy = false;
  }

  onUnreachable(ctx: Ctx, peer: NodeId): void {
    this.begin(ctx, { type: "unreachable", peer });
    this.busy = false;
  }

  private begin(ctx: Ctx, report: Report): void {
    this.step++;
    if (this.busy) this.report(ctx, { type: "overlapped" });
    this.busy = true;
    this.report(ctx, report);
  }

  private run(ctx: Ctx, program: Program, request: RequestId | undefined): void {
    for (const effect of program) this.perform(ctx, effect, request);
  }

  private perform(ctx: Ctx, effect: Effect, request: RequestId | undefined): void {
    switch (effect.type) {
      case "persist":
        return this.persist(ctx, effect.text);
      case "send": {
        const { to, text, size, next } = effect;
        const message = { type: "plain", text, body: bodyOf(text, size), next } as const;
        return effect.eager ? ctx.sendEagerly(to, message) : ctx.send(to, message);
      }
      case "output": {
        const { text, eager } = effect;
        return eager ? ctx.outputEagerly({ text, eager }) : ctx.output({ text, eager });
      }
      case "reply": {
        const { text, eager } = effect;
        if (request === undefined) return;
        return eager ? ctx.replyEagerly(request, { text, eager }) : ctx.reply(request, { text, eager });
      }
      case "setTimer": {
        const { name, delayMs, jitterMs, times, next } = effect;
        this.timers.set(name, { delayMs, jitterMs, times, next, request });
        this.report(ctx, { type: "armed", name, delayMs });
        return ctx.setTimer(name, delayMs, jitterMs);
      }
      case "cancelTimer":
        this.timers.delete(effect.name);
        return ctx.cancelTimer(effect.name);
      case "checkpoint":
        return ctx.checkpoint(image([...this.texts], this.readers));
      case "choose": {
        const { count } = effect;
        return this.report(ctx, { type: "chose", count, value: ctx.choose(count) });
      }
      case "note":
        return this.report(ctx, { type: "noted", text: effect.text });
      case "inspect":
        return this.inspect(ctx);
      case "whenDurable":
        this.durable.push({ position: this.position, task: { next: effect.next, request } });
        return;
      case "whenIdle":
        this.idle.push({ next: effect.next, request });
        return;
      default:
        unreachable(effect);
    }
  }

  private persist(ctx: Ctx, text: string): void {
    this.texts.push(text);
    this.position = ctx.persist({ type: "text", text, body: bodyOf(text, RECORD_BYTES) });
    this.report(ctx, { type: "persisted", text, position: this.position });
  }

  private inspect(ctx: Ctx): void {
    const kept: { readonly text: string; readonly body: Uint8Array }[] = [...this.messages];
    for (const record of this.records) if (record.type === "text") kept.push(record);
    const damaged = kept.filter(({ text, body }) => !isBodyOf(text, body)).map(({ text }) => text);
    this.report(ctx, { type: "inspected", count: kept.length, damaged });
  }

  private report(ctx: Ctx, report: Report): void {
    ctx.note({ ...report, step: this.step, now: ctx.now });
  }
}

/** The records of a checkpoint, created when the driver reads them. */
function* image(texts: readonly string[], readers: Readers): Generator<ScriptRecord> {
  readers.opened++;
  try {
    if (texts.length === 0) yield { type: "image", first: true, texts };
    for (const [i, text] of texts.entries()) {
      yield { type: "image", first: i === 0, texts: [text] };
    }
  } finally {
    readers.closed++;
  }
}

/**
 * A process (the "whole") that embeds a {@link Scripted} process (the "part"), and persists texts of its own in the
 * same log. Every case of the suite runs with and without this wrapper, because a process must behave the same when it
 * is embedded (K8).
 */

import { Embedded, type Embedding } from "../embed.ts";
import type { Context, NodeId, Position, Process, RequestId } from "../process.ts";
import { bodyOf, type ScriptMessage, type ScriptRecord, type Program, type ScriptVocabulary } from "./script.ts";
import type { TimedReport, ScriptOutput } from "./script.ts";
import { Scripted } from "./scripted.ts";

type Ctx = Context<ScriptVocabulary>;

/**
 * If the embedded process outputs a text with this prefix, the outer process writes the text to disk as a record of its
 * own.
 */
export const FOR_WHOLE = "whole: ";

export class Nested implements Process<ScriptVocabulary>, Embedding<ScriptVocabulary, ScriptVocabulary> {
  readonly part: Scripted = new Scripted();
  /** The texts that the outer process has persisted itself. */
  private readonly texts: string[] = [];

  recover(record: ScriptRecord): void {
    if (record.type === "part") this.part.recover(record.record);
    else if (record.type === "text") this.texts.push(record.text);
    else this.texts.push(...record.texts);
  }

  onStart(ctx: Ctx): void {
    ctx.note({ type: "whole", texts: [...this.texts], step: 0, now: ctx.now });
    this.part.onStart(this.partContext(ctx));
  }

  onMessage(ctx: Ctx, from: NodeId, message: ScriptMessage): void {
    if (message.type === "part") this.part.onMessage(this.partContext(ctx), from, message.message);
  }

  onTimer(ctx: Ctx, name: string): void {
    this.part.onTimer(this.partContext(ctx), name.slice("part:".length));
  }

  onRequest(ctx: Ctx, id: RequestId, program: Program): void {
    this.part.onRequest(this.partContext(ctx), id, program);
  }

  onDurable(ctx: Ctx, position: Position): void {
    this.part.onDurable(this.partContext(ctx), position);
  }

  onIdle(ctx: Ctx): void {
    this.part.onIdle(this.partContext(ctx));
  }

  onUnreachable(ctx: Ctx, peer: NodeId): void {
    this.part.onUnreachable(this.partContext(ctx), peer);
  }

  // The methods of `Embedding`, which translate the embedded process's effects.

  message(message: ScriptMessage): ScriptMessage {
    return { type: "part", message };
  }

  timer(name: string): string {
    return `part:${name}`;
  }

  record(record: ScriptRecord): ScriptRecord {
    return { type: "part", record };
  }

  note(report: TimedReport): TimedReport {
    return report;
  }

  output(ctx: Ctx, value: ScriptOutput): void {
    const { text, eager } = value;
    if (text.startsWith(FOR_WHOLE)) {
      this.texts.push(text);
      ctx.persist({ type: "text", text, body: bodyOf(text, 8) });
    }
    ctx.note({ type: "partOutput", text, step: 0, now: ctx.now });
    if (eager) ctx.outputEagerly(value);
    else ctx.output(value);
  }

  reply(ctx: Ctx, id: RequestId, value: ScriptOutput): void {
    if (value.eager) ctx.replyEagerly(id, value);
    else ctx.reply(id, value);
  }

  checkpoint(ctx: Ctx, records: Iterable<ScriptRecord>): void {
    ctx.checkpoint(wholeImage([...this.texts], records));
  }

  private partContext(ctx: Ctx): Context<ScriptVocabulary> {
    return new Embedded<ScriptVocabulary, ScriptVocabulary>(ctx, this);
  }
}

function* wholeImage(texts: readonly string[], part: Iterable<ScriptRecord>): Generator<ScriptRecord> {
  yield { type: "image", first: true, texts };
  for (const record of part) yield { type: "part", record };
}

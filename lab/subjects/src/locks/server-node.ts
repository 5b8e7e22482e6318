/**
 * A simulated server of the lock service. It combines the production classes of the replica, the state machine and the
 * master in one process.
 */

import type { Replica } from "@quorate/consensus";
import type { MultiPaxosVocabulary } from "@quorate/consensus/paxos";
import {
  type Context,
  Embedded,
  type Embedding,
  type NodeId,
  type Position,
  type Process,
  type RequestId,
} from "@quorate/kernel";
import { type Cell, type CellResult, type CellServer, type Effect, Step } from "@quorate/chubby-protocol";

import type { CellVocabulary, CellReplica } from "./vocabulary.ts";

type Ctx = Context<CellVocabulary>;

const TICK_MS = 100;

export class ServerNode implements Process<CellVocabulary>, Embedding<CellVocabulary, CellReplica> {
  readonly replica: Replica<MultiPaxosVocabulary, CellResult>;
  readonly server: CellServer;
  /** Time of the last step. */
  now = 0;
  /** The clients' calls that have not been answered yet. */
  private readonly calls: Map<number, { readonly client: NodeId; readonly number: string }> = new Map();
  private lastCall = 0;
  /** Ids of the pending requests to the replica that are reads. */
  private readonly reads: Set<RequestId> = new Set();
  /** The replica's outputs in this step, which `finish` processes after the replica's handler has returned. */
  private outputs: CellReplica["Output"][] = [];
  private responses: { readonly id: RequestId; readonly response: CellReplica["Response"] }[] = [];

  constructor(replica: Replica<MultiPaxosVocabulary, CellResult>, server: CellServer) {
    this.replica = replica;
    this.server = server;
  }

  get cell(): Cell {
    // The cast is safe because the simulation always creates the replica with a `Cell` as its state machine.
    return this.replica.machine as Cell;
  }

  recover(record: CellReplica["Record"]): void {
    this.replica.recover(record);
  }

  onStart(ctx: Ctx): void {
    this.replica.onStart(new Embedded(ctx, this));
    ctx.setTimer("tick", TICK_MS);
    this.finish(ctx);
  }

  onMessage(ctx: Ctx, from: NodeId, message: CellVocabulary["Message"]): void {
    if (message.type === "replica") {
      this.replica.onMessage(new Embedded(ctx, this), from, message.message);
    } else if (message.type === "call") {
      this.calls.set(++this.lastCall, { client: from, number: message.number });
      const step = this.step(ctx);
      this.server.onCall(step, this.lastCall, message.call);
      this.perform(ctx, step.effects);
    }
    this.finish(ctx);
  }

  onTimer(ctx: Ctx, timer: CellVocabulary["Timer"]): void {
    if (timer === "tick") {
      const step = this.step(ctx);
      this.server.onTick(step);
      this.perform(ctx, step.effects);
      ctx.setTimer("tick", TICK_MS);
    } else {
      // The cast is safe because every timer of a server except `tick` belongs to its replica.
      const inner = timer.slice("replica:".length) as CellReplica["Timer"];
      this.replica.onTimer(new Embedded(ctx, this), inner);
    }
    this.finish(ctx);
  }

  onRequest(ctx: Ctx, id: RequestId): void {
    ctx.replyEagerly(id, "refused");
  }

  onDurable(ctx: Ctx, position: Position): void {
    this.replica.onDurable(new Embedded(ctx, this), position);
    this.finish(ctx);
  }

  onUnreachable(ctx: Ctx, peer: NodeId): void {
    this.replica.onUnreachable(new Embedded(ctx, this), peer);
    this.finish(ctx);
  }

  onIdle(ctx: Ctx): void {
    // The replica's outputs may make the master send it new requests. Repeat until there are none, so that those
    // requests join the same batch.
    do this.replica.onIdle(new Embedded(ctx, this));
    while (this.finish(ctx));
  }

  /** Processes outputs and responses of the replica until there are none. Returns whether there were any. */
  private finish(ctx: Ctx): boolean {
    this.now = ctx.now;
    const hasReported = this.outputs.length + this.responses.length > 0;
    while (this.outputs.length + this.responses.length > 0) {
      const step = this.step(ctx);
      for (const { id, response } of this.responses.splice(0)) this.report(step, id, response);
      for (const output of this.outputs.splice(0)) {
        if (output.type === "role") this.server.onRole(step, output.role === "leader");
        else if (output.type === "applied") this.server.onApplied(step);
      }
      this.perform(ctx, step.effects);
    }
    return hasReported;
  }

  private report(step: Step, id: RequestId, response: CellReplica["Response"]): void {
    if (this.reads.delete(id)) {
      return this.server.onConfirmed(step, id, response.type === "readable");
    }
    if (response.type === "executed") {
      return this.server.onExecuted(step, id, { type: "done", result: response.result });
    }
    const isRefused = response.type === "rejected" && response.definite;
    this.server.onExecuted(step, id, { type: isRefused ? "refused" : "unknown" });
  }

  private perform(ctx: Ctx, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.type === "answer") {
        const { client, number } = this.calls.get(effect.call)!;
        this.calls.delete(effect.call);
        ctx.sendEagerly(client, { type: "answer", number, answer: effect.answer });
        continue;
      }
      if (effect.type === "confirm") this.reads.add(effect.id);
      const request =
        effect.type === "confirm"
          ? ({ type: "read", level: "linearizable" } as const)
          : ({ type: "execute", command: effect.command, timeMs: 0, once: undefined } as const);
      this.replica.onRequest(new Embedded(ctx, this), effect.id, request);
    }
  }

  private step(ctx: Ctx): Step {
    return new Step(ctx.now, this.cell);
  }

  // The methods of `Embedding`, which translate the replica's effects.

  message(message: CellReplica["Message"]): CellVocabulary["Message"] {
    return { type: "replica", message };
  }

  timer(timer: CellReplica["Timer"]): CellVocabulary["Timer"] {
    return `replica:${timer}`;
  }

  record(record: CellReplica["Record"]): CellVocabulary["Record"] {
    return record;
  }

  note(note: CellReplica["Note"]): CellVocabulary["Note"] {
    return { type: "replica", note };
  }

  output(_ctx: Ctx, output: CellReplica["Output"]): void {
    this.outputs.push(output);
  }

  reply(_ctx: Ctx, id: RequestId, response: CellReplica["Response"]): void {
    this.responses.push({ id, response });
  }

  checkpoint(ctx: Ctx, records: Iterable<CellReplica["Record"]>): void {
    ctx.checkpoint(records);
  }
}

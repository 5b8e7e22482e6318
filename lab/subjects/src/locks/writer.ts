/**
 * A client that uses its lock: it checks its lease, works for a while, writes to the file server, and begins again. A
 * pause between the check and the write may outlast the lease, and nothing that the client checks can prevent that.
 */

import type { Context, NodeId, RequestId } from "@quorate/kernel";
import { sequencerText } from "@quorate/chubby-protocol";

import { LOCK } from "./checker.ts";
import { ClientNode } from "./client-node.ts";
import { FILE_SERVER } from "./file-server.ts";
import type { CellVocabulary, Operation } from "./vocabulary.ts";

type Ctx = Context<CellVocabulary>;

const WORK_MS = 700;

export class Writer extends ClientNode {
  /** The fencing token (sequencer) for the write that this client will send when its current work is done. */
  private sequencer: string | undefined;

  override onRequest(ctx: Ctx, id: RequestId, operation: Operation): void {
    const held = this.lock;
    super.onRequest(ctx, id, operation);
    if (operation.type !== "unlock" || this.lock === held) return;
    this.sequencer = undefined;
    ctx.cancelTimer("work");
  }

  override onMessage(ctx: Ctx, from: NodeId, message: CellVocabulary["Message"]): void {
    super.onMessage(ctx, from, message);
    this.work(ctx);
  }

  override onTimer(ctx: Ctx, timer: CellVocabulary["Timer"]): void {
    if (timer !== "work") return super.onTimer(ctx, timer);
    this.now = ctx.now;
    ctx.sendEagerly(FILE_SERVER, { type: "write", sequencer: this.sequencer! });
    this.sequencer = undefined;
    this.work(ctx);
  }

  private work(ctx: Ctx): void {
    const { lock: generation, session } = this;
    if (this.sequencer !== undefined || generation === undefined) return;
    if (session?.state(ctx.now) !== "valid") return;
    this.sequencer = sequencerText({ mode: "exclusive", generation, path: LOCK });
    ctx.setTimer("work", WORK_MS);
  }
}

/**
 * A server whose data the lock protects (Burrows 2006, §2.4). It has no session with the lock service. Instead it
 * compares each write's sequencer (fencing token) with the most recent one that it has received.
 */

import type { Context, NodeId, Process, RequestId } from "@quorate/kernel";
import type { Bug } from "@quorate/lab";
import { parseSequencer } from "@quorate/chubby-protocol";

import type { CellVocabulary, Written } from "./vocabulary.ts";

type Ctx = Context<CellVocabulary>;

export const FILE_SERVER: NodeId = "fs";

export class FileServer implements Process<CellVocabulary> {
  /** The lock generation of the last accepted write. */
  generation = 0;

  recover({ generation }: Written): void {
    this.generation = generation;
  }

  onStart(): void {}

  onMessage(ctx: Ctx, client: NodeId, message: CellVocabulary["Message"]): void {
    if (message.type !== "write") return;
    const { generation } = parseSequencer(message.sequencer)!;
    const isAccepted = this.accepts(generation);
    ctx.note({ type: "write", client, generation, isAccepted });
    if (!isAccepted) return;
    this.generation = generation;
    ctx.persist({ type: "written", generation });
  }

  onRequest(ctx: Ctx, id: RequestId): void {
    ctx.replyEagerly(id, "refused");
  }

  protected accepts(generation: number): boolean {
    return generation >= this.generation;
  }
}

export const IGNORES_SEQUENCERS: Bug = {
  name: "ignores-sequencers",
  sentence: "a server rejects a request with an older sequencer than the most recent (locks-F1)",
  breaks: ["locks-F1"],
  scenarios: ["pause-lease-holder", "swarm"],
  settings: { fileServer: 1 },
};

/** The file server with the planted bug {@link IGNORES_SEQUENCERS}: it accepts every write. */
export class Unfenced extends FileServer {
  protected override accepts(): boolean {
    return true;
  }
}

/**
 * A selfish miner (Eyal & Sirer 2014, _Majority is not enough_, algorithm 1). It withholds its blocks and publishes
 * them only when another miner finds one, so that the other miner's block becomes stale.
 */

import { type Block, type EngineVocabulary, ProofOfWork } from "@quorate/blockchain";
import type { Context, NodeId } from "@quorate/kernel";

type Ctx = Context<EngineVocabulary>;

export class SelfishMiner extends ProofOfWork {
  /** Blocks that no other node has, the oldest first. */
  private withheld: readonly Block[] = [];
  /**
   * The height at which this miner's branch is tied with another, so that its next block decides the race. It is -1
   * before the first race.
   */
  private raceHeight = -1;

  protected override publish(ctx: Ctx, block: Block): void {
    this.withheld = [...this.withheld, block];
    if (block.height === this.raceHeight + 1) this.release(ctx, block.height);
  }

  override onMessage(ctx: Ctx, from: NodeId, message: EngineVocabulary["Message"]): void {
    super.onMessage(ctx, from, message);
    if (message.type !== "block" || this.withheld.length === 0) return;
    const { height } = message.block;
    const lead = this.head.height - height;
    if (lead === 0) this.raceHeight = height;
    // Another miner has found a block. If this miner is still more than one block ahead, it publishes only its oldest
    // withheld block, which is certain to stay in the chain. Otherwise it publishes all of them.
    this.release(ctx, lead <= 1 ? this.head.height : height);
  }

  private release(ctx: Ctx, height: number): void {
    for (const block of this.withheld) if (block.height <= height) super.publish(ctx, block);
    this.withheld = this.withheld.filter((block) => block.height > height);
  }

  /** Sends no status messages, because the height in them would reveal the withheld blocks. */
  protected override sendStatus(): void {}
}

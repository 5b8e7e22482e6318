/** Planted bugs for proof of work. Each is a subclass of the production class with one method changed. */

import { type Block, type EngineVocabulary, ProofOfWork, type WorkConfig } from "@quorate/blockchain";
import type { Context } from "@quorate/kernel";
import { EagerSends } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";

type Ctx = Context<EngineVocabulary>;

class PublishesBeforeDurable extends ProofOfWork {
  protected override publish(ctx: Ctx, block: Block): void {
    super.publish(new EagerSends(ctx, "block"), block);
  }
}

export const workBugs: readonly Planted<WorkConfig, ProofOfWork>[] = [
  planted(
    "publishes-before-durable",
    "a node persists its own block before it publishes it (blockchain-F2)",
    ["blockchain-F2"],
    ["crash-unsynced", "swarm"],
    (config) => new PublishesBeforeDurable(config),
  ),
];

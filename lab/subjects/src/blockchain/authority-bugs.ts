/** Planted bugs for proof of authority. Each is a subclass of the production class with one method changed. */

import { type Block, type EngineVocabulary, ProofOfAuthority } from "@quorate/blockchain";
import type { Context } from "@quorate/kernel";
import { EagerSends } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";
import type { AuthoritySettings } from "./settings.ts";

type Ctx = Context<EngineVocabulary>;

class PublishesBeforeDurable extends ProofOfAuthority {
  protected override publish(ctx: Ctx, block: Block): void {
    super.publish(new EagerSends(ctx, "block"), block);
  }
}

/**
 * Planted bug: proposes a block while earlier blocks are still waiting to be executed. After a restart, one of those
 * may be its own, so it signs two blocks on the same parent.
 */
class ProposesBeforeExecution extends ProofOfAuthority {
  protected override get isSettled(): boolean {
    return true;
  }
}

class LongestChain extends ProofOfAuthority {
  protected override prefers(...[a, b]: Parameters<ProofOfAuthority["prefers"]>): boolean {
    return a.block.height > b.block.height;
  }
}

const CRASHES = ["crash-unsynced", "swarm"];

export const authorityBugs: readonly Planted<AuthoritySettings, ProofOfAuthority>[] = [
  planted(
    "publishes-before-durable",
    "a node persists its own block before it publishes it (blockchain-F2)",
    ["blockchain-F2"],
    CRASHES,
    (config) => new PublishesBeforeDurable(config),
  ),
  planted(
    "proposes-before-execution",
    "a signer signs one block after each parent (authority-S1)",
    ["authority-S1"],
    CRASHES,
    (config) => new ProposesBeforeExecution(config),
    { executionMs: 200 },
  ),
  planted(
    "longest-chain",
    "the head is the valid block with the heaviest chain (blockchain-F3)",
    ["blockchain-F3"],
    ["partitions", "swarm"],
    (config) => new LongestChain(config),
  ),
];

/** Planted bugs for the mesh. Each is a subclass of a production class with one method changed. */

import type { Actor, Dot } from "@quorate/clocks";
import type { Context, NodeId } from "@quorate/kernel";
import {
  type Change,
  Confirmations,
  Expiry,
  type Generation,
  type MeshConfig,
  MeshNode,
  type MeshVocabulary,
  type MessageBatch,
  Messaging,
  Pruning,
  CausalReplica,
} from "@quorate/mesh";

import { type Planted, planted } from "../log/planted.ts";

class KeepsItsActor extends MeshNode {
  protected override newActor(ctx: Context<MeshVocabulary>): Actor {
    return `1-${ctx.self}`;
  }
}

class RemovesEarly extends CausalReplica {
  protected override isReady(change: Change): boolean {
    return super.isReady({ ...change, removes: [] });
  }
}

class IncrementsEarly extends CausalReplica {
  protected override isReady(change: Change): boolean {
    return super.isReady({ ...change, target: undefined });
  }
}

class ExpiresEarly extends Expiry {
  protected override limitMs(wallMs: number): number {
    return wallMs + 500;
  }
}

class PrunesWhatItHas extends CausalReplica {
  override canPrune(_next: Generation): boolean {
    return true;
  }
}

class ForgetsPrunedActors extends CausalReplica {
  override hasSeen({ actor, counter }: Dot): boolean {
    return counter <= this.counterOf(actor);
  }
}

class JoinsAnyGeneration extends Pruning {
  override decide(): "join" {
    return "join";
  }
}

class PrunesAtOnce extends Pruning {
  override get isDue(): boolean {
    return true;
  }
}

class ConfirmsEverything extends Confirmations {
  protected override storedOf(_replica: CausalReplica, dot: Dot): number {
    return dot.counter;
  }
}

class DeliversOnArrival extends Messaging {
  override receive(ctx: Context<MeshVocabulary>, from: NodeId, batch: MessageBatch): void {
    if (from === ctx.self) return super.receive(ctx, from, batch);
    ctx.outputEagerly({ type: "messages", batch });
  }
}

class OvertakesWrites extends Messaging {
  protected override hasWrites(): boolean {
    return true;
  }
}

class SkipsSilently extends Messaging {
  protected override reportMissed(): void {}
}

export const meshBugs: readonly Planted<MeshConfig, MeshNode>[] = [
  planted(
    "keeps-its-actor",
    "each run of a process is a new actor (mesh-R1)",
    ["mesh-I1"],
    ["crash-unsynced"],
    (config) => new KeepsItsActor(config),
  ),
  planted(
    "removes-early",
    "a change waits for the entries that it removes (mesh-R2)",
    ["mesh-I1"],
    ["partitions"],
    (config) => new MeshNode(config, { replica: new RemovesEarly(config.bufferBytes) }),
  ),
  planted(
    "increments-early",
    "an increment waits for the entry to which it adds (mesh-R9)",
    ["mesh-I1"],
    ["partitions"],
    (config) => new MeshNode(config, { replica: new IncrementsEarly(config.bufferBytes) }),
  ),
  planted(
    "expires-early",
    "a replica removes an entry only when its clock has reached the expiry time (mesh-R10)",
    ["mesh-I1"],
    ["partitions"],
    (config) => new MeshNode(config, { expiry: new ExpiresEarly() }),
  ),
  planted(
    "prunes-at-once",
    "a proposal stands for the whole period before it takes effect (mesh-R5)",
    ["mesh-I3"],
    ["partitions"],
    (config) => new MeshNode(config, { pruning: new PrunesAtOnce(config) }),
    { pruneAfterMs: 10_000 },
  ),
  planted(
    "prunes-what-it-has",
    "a replica prunes only if it has exactly the proposed changes (mesh-R5)",
    ["mesh-I1", "mesh-I2"],
    ["swarm"],
    (config) => new MeshNode(config, { replica: new PrunesWhatItHas(config.bufferBytes) }),
    { pruneAfterMs: 500 },
  ),
  planted(
    "forgets-pruned-actors",
    "all changes of a pruned actor count as seen (mesh-R6)",
    ["mesh-I1", "mesh-I2"],
    ["swarm"],
    (config) => new MeshNode(config, { replica: new ForgetsPrunedActors(config.bufferBytes) }),
    { pruneAfterMs: 500 },
  ),
  planted(
    "joins-any-generation",
    "states of conflicting generations are not joined (mesh-R7)",
    ["mesh-I1", "mesh-I2"],
    ["partitions"],
    (config) => new MeshNode(config, { pruning: new JoinsAnyGeneration(config) }),
    { pruneAfterMs: 500 },
  ),
  planted(
    "confirms-everything",
    "a member confirms only changes that it has stored (mesh-R8)",
    ["mesh-I4"],
    ["partitions"],
    (config) => new MeshNode(config, { confirmations: new ConfirmsEverything() }),
  ),
  planted(
    "delivers-on-arrival",
    "a message waits for its predecessors, and is delivered once (mesh-R20)",
    ["mesh-I10", "mesh-I11"],
    ["swarm"],
    (config) => new MeshNode(config, { messaging: (replica) => new DeliversOnArrival(config, replica) }),
  ),
  planted(
    "overtakes-writes",
    "a message waits for its publisher's earlier writes (mesh-R26)",
    ["mesh-I12"],
    ["partitions"],
    (config) => new MeshNode(config, { messaging: (replica) => new OvertakesWrites(config, replica) }),
  ),
  planted(
    "skips-silently",
    "a member reports the messages that it gives up waiting for (mesh-R22)",
    ["mesh-I11"],
    ["partitions"],
    (config) => new MeshNode(config, { messaging: (replica) => new SkipsSilently(config, replica) }),
  ),
];

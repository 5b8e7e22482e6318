/** Describes CRDTs to the simulator: replicas of a shopping cart and a counter, connected by `Replica.sync`. */

import { Replica } from "@quorate/crdt";
import { type Context, type Format, type NodeId, plainText, type RequestId } from "@quorate/kernel";
import { ForwardingContext, type Subject } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";
import { ShopReplica, type ShopVocabulary } from "./shop-replica.ts";
import { commandText, shop, type ShopCommand, shopText } from "./shop.ts";
import { CrdtWorkload, INVARIANTS, MARKS } from "./workload.ts";

interface ReplicaSettings {
  readonly nodes: readonly NodeId[];
  readonly heartbeatMs: number;
}

/** A context for a planted bug: it answers clients before their edits are on disk. */
class EagerReplies extends ForwardingContext<ShopVocabulary> {
  override reply(request: RequestId, response: ShopVocabulary["Response"]): void {
    this.ctx.replyEagerly(request, response);
  }
}

class AcknowledgesBeforeDurable extends ShopReplica {
  override onRequest(ctx: Context<ShopVocabulary>, id: RequestId, command: ShopCommand): void {
    super.onRequest(new EagerReplies(ctx), id, command);
  }
}

/** A planted bug: after a restart, the replica remembers its channel numbers, but begins with an empty state. */
class RestartsEmpty extends ShopReplica {
  override recover(saved: ShopVocabulary["Record"]): void {
    super.recover({ ...saved, bytes: new Replica(shop, "empty").encode() });
  }
}

const BUGS: readonly Planted<ReplicaSettings, ShopReplica>[] = [
  planted(
    "acknowledges-before-durable",
    "edits that a node acknowledges are durable (crdt-Y2)",
    ["crdt-Y2"],
    ["crash-unsynced"],
    ({ nodes, heartbeatMs }) => new AcknowledgesBeforeDurable(nodes, heartbeatMs),
  ),
  planted(
    "restarts-empty",
    "a node that restarts has the edits that it has stored (crdt-Y2)",
    ["crdt-Y2"],
    ["crash-unsynced"],
    ({ nodes, heartbeatMs }) => new RestartsEmpty(nodes, heartbeatMs),
  ),
];

const format: Format<ShopVocabulary, ShopReplica> = {
  message: (message) => {
    const place = message.type === "heartbeat" ? `${message.sent} sent` : `message ${message.number}`;
    return `${message.type} (channel ${message.channel}, ${place})`;
  },
  record: () => "replica",
  request: commandText,
  response: () => "edited",
  output: (output) => output,
  note: plainText,
  state: ({ value }) => shopText(value),
};

export const crdt: Subject<ShopVocabulary, ShopReplica> = {
  name: "crdt",
  version: 3,
  summary: "replicated data types connected by sync: a set and a counter",
  parameters: {
    nodes: { summary: "number of replicas", fallback: 3, min: 1, max: 9, swarm: [2, 3, 5] },
    heartbeatMs: {
      summary: "interval between the heartbeats that reveal a lost message",
      fallback: 200,
      min: 10,
      max: 60_000,
      swarm: [50, 200],
    },
  },
  invariants: () => INVARIANTS,
  marks: MARKS,
  bugs: BUGS.map(({ bug }) => bug),
  format,
  open({ nodes: count = 3, heartbeatMs = 200 }, bug) {
    const nodes = Array.from({ length: count }, (_, i) => `n${i + 1}`);
    const make = BUGS.find((each) => each.bug.name === bug)?.make;
    return {
      nodes,
      // A replica serves alone, so all others may be lost. Clocks only drive heartbeats, so they may drift and jump.
      tolerates: { lost: count - 1, driftPermille: 100, clockSteps: true, wipe: false },
      releases: 1,
      // Only a heartbeat reveals a lost message, and a change may have to pass through several replicas.
      recoveryMs: 20_000 + 2 * count * heartbeatMs,
      create: () => make?.({ nodes, heartbeatMs }) ?? new ShopReplica(nodes, heartbeatMs),
      workload: (run) => new CrdtWorkload(run),
    };
  },
};

export type { ShopMessage, ShopReplica, ShopVocabulary } from "./shop-replica.ts";
export { commandText } from "./shop.ts";

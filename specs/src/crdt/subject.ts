/** Describes CRDTs to the simulator, using a shopping cart and a counter with the production anti-entropy protocol. */

import { DeltaSync, SYNC_DEFAULTS } from "@quorate/crdt";
import { type Context, type Format, type NodeId, plainText, type RequestId } from "@quorate/kernel";
import { ForwardingContext, type Subject } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";
import {
  commandText,
  editor,
  type Shop,
  shop,
  type ShopCommand,
  type ShopHandle,
  type ShopReplica,
  shopText,
  type ShopVocabulary,
} from "./shop.ts";
import { CrdtWorkload, INVARIANTS, MARKS } from "./workload.ts";

interface ReplicaSettings {
  readonly self: NodeId;
  readonly nodes: readonly NodeId[];
  readonly gossipMs: number;
}

function replicaAt({ self, nodes, gossipMs }: ReplicaSettings): ShopReplica {
  return new DeltaSync(shop, editor, self, nodes, { ...SYNC_DEFAULTS, gossipMs });
}

/** A context for a planted bug: it answers clients before their edits are on disk. */
class EagerReplies extends ForwardingContext<ShopVocabulary> {
  override reply(request: RequestId, response: ShopVocabulary["Response"]): void {
    this.ctx.replyEagerly(request, response);
  }
}

class AcknowledgesBeforeDurable extends DeltaSync<Shop, ShopHandle, ShopCommand> {
  override onIdle(ctx: Context<ShopVocabulary>): void {
    super.onIdle(new EagerReplies(ctx));
  }
}

const BUGS: readonly Planted<ReplicaSettings, ShopReplica>[] = [
  planted(
    "acknowledges-before-durable",
    "edits that a node acknowledges are durable (crdt-Y2)",
    ["crdt-Y2"],
    ["crash-unsynced"],
    ({ self, nodes, gossipMs }) => {
      const config = { ...SYNC_DEFAULTS, gossipMs };
      return new AcknowledgesBeforeDurable(shop, editor, self, nodes, config);
    },
  ),
];

const format: Format<ShopVocabulary, ShopReplica> = {
  message: (message) => {
    if (message.type === "digest") return `digest ${plainText(message.version)}`;
    return message.type === "changes" ? `${message.deltas.length} changes` : message.type;
  },
  record: ({ type }) => type,
  request: (request) => (request.type === "edit" ? commandText(request.command) : request.type),
  response: ({ type }) => type,
  output: ({ type }) => type,
  note: plainText,
  state: ({ value }) => shopText(value),
};

export const crdt: Subject<ShopVocabulary, ShopReplica> = {
  name: "crdt",
  version: 1,
  summary: "replicated data types with anti-entropy: a set and a counter",
  parameters: {
    nodes: { summary: "number of replicas", fallback: 3, min: 1, max: 9, swarm: [2, 3, 5] },
    gossipMs: {
      summary: "interval between comparisons with other replicas",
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
  open({ nodes: count = 3, gossipMs = 200 }, bug) {
    const nodes = Array.from({ length: count }, (_, i) => `n${i + 1}`);
    const make = BUGS.find((each) => each.bug.name === bug)?.make ?? replicaAt;
    return {
      nodes,
      // All but two replicas may be lost. A replica needs just one peer, from which it gets its initial state, and can
      // serve alone after that. Clocks only drive timeouts, so they may drift and jump.
      tolerates: { lost: Math.max(0, count - 2), driftPermille: 100, clockSteps: true, wipe: false },
      releases: 1,
      recoveryMs: 20_000,
      create: (self) => make({ self, nodes, gossipMs }),
      workload: (run) => new CrdtWorkload(run),
    };
  },
};

export { commandText, type ShopReplica, type ShopVocabulary } from "./shop.ts";

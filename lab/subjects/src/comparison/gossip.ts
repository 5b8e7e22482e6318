/**
 * The gossip protocols in the protocol comparison. The measured operation is that one node's update reaches all nodes.
 */

import {
  aliveMembers,
  type BroadcastVocabulary,
  lan,
  type Message,
  plainWire,
  Plumtree,
  Swim,
  type SwimVocabulary,
} from "@quorate/gossip";
import type { NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { type Cost, type Measured, measured, remembered } from "./measured.ts";

const JOIN_MS = 10;
const SETTLE_MS = 5_000;
export const GOSSIP_MS = 200;
/** How long to simulate after an update. It is longer than members keep retransmitting the update. */
const SPREAD_MS = 3_000;

const swim: Measured = measured<SwimVocabulary, Swim>({
  name: "SWIM",
  operation: "change a member's data",
  published: "crashes of all other members (Das et al. 2002)",
  nodesMax: 10_000,
  open: (members) => swimNodes(members),
  request: (number) => ({ type: "setMeta", meta: Uint8Array.of(number) }),
  succeeded: ({ type }) => type === "done",
  arrives: isUpdate,
});

const plumtree: Measured = measured<BroadcastVocabulary, Plumtree>({
  name: "Plumtree",
  operation: "broadcast a message",
  published: "crashes of 80 % of the nodes at the same time (Leitão et al. 2007)",
  nodesMax: 1_000,
  open: () => () => new Plumtree(),
  prepare(simulation, members) {
    for (const [i, member] of members.entries()) {
      if (i === 0) continue;
      const contact = members[Math.floor(i / 2)]!;
      simulation.request(member, { type: "join", contact });
      simulation.runFor(JOIN_MS);
    }
    simulation.runFor(SETTLE_MS);
  },
  request: (number) => ({ type: "broadcast", id: `${number}`, payload: new Uint8Array(0) }),
  succeeded: ({ type }) => type === "done",
  arrives: () => true,
  isBroadcast: true,
});

export const GOSSIP: readonly Measured[] = [{ ...swim, cost: remembered(costOfUpdate) }, plumtree];

function swimNodes(members: readonly NodeId[]): (name: NodeId) => Swim {
  const initialMembers = aliveMembers(members);
  return (name) => new Swim(lan({ name, wire: plainWire, initialMembers }));
}

function isUpdate(output: SwimVocabulary["Output"]): boolean {
  return output.type === "member" && output.change === "update";
}

/**
 * Measures the cost of one SWIM update by counting the packets that contain it. The usual tracing of causes does not
 * work, because updates are piggybacked on the next periodic messages.
 */
function costOfUpdate(nodes: number): Cost {
  const members = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
  const [first] = members;
  let [messages, bytes, lastMs] = [0, 0, 0];
  const simulation: Simulation<SwimVocabulary, Swim> = new Simulation<SwimVocabulary, Swim>({
    seed: 1,
    nodes: members,
    create: swimNodes(members),
    observer: {
      sent(_from, _to, message) {
        const length = updateBytesOf(message, first!);
        if (length === 0) return;
        messages++;
        bytes += length;
      },
      output(_node, output) {
        if (isUpdate(output)) lastMs = simulation.now;
      },
    },
  });
  const begun = simulation.now;
  simulation.request(first!, { type: "setMeta", meta: Uint8Array.of(1) });
  simulation.runFor(SPREAD_MS);
  const rounds = Math.ceil((lastMs - begun) / GOSSIP_MS);
  return { messages, messageBytes: bytes / messages, writes: 0, delays: { messages: 0, writes: 0 }, rounds };
}

/**
 * Returns the size in bytes of the part of a packet that carries `node`'s data, or 0 if the packet has no such part.
 */
function updateBytesOf(message: Message, node: NodeId): number {
  if (message.type !== "packet") return 0;
  const news = message.parts.find((part) => part.type === "alive" && part.node === node);
  return news === undefined ? 0 : plainWire.partBytes(news);
}

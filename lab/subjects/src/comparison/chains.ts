/** The blockchains in the protocol comparison. The measured operation is that all nodes receive a new block. */

import { type Engine, messageCodec, type ObservedChain } from "@quorate/blockchain";
import { encode } from "@quorate/kernel";
import { settingsOf, type Subject } from "@quorate/lab";

import { proofOfAuthority } from "../blockchain/authority.ts";
import type { SimNode, SimVocabulary } from "../blockchain/sim-node.ts";
import { proofOfStake } from "../blockchain/stake.ts";
import { proofOfWork } from "../blockchain/work.ts";
import { GENESIS_S } from "../blockchain/workload.ts";
import { type Measured, measured } from "./measured.ts";

export const CHAINS: readonly Measured[] = [
  chain("Proof of authority", "crashes of f of 2f+1 signers (Szilágyi 2017)", proofOfAuthority),
  chain("Proof of stake", "f Byzantine validators of 3f+1 (Buchman et al. 2018)", proofOfStake),
  chain("Proof of work", "attackers with less than half of the power (Nakamoto 2008)", proofOfWork),
];

function chain<E extends Engine & ObservedChain>(
  name: string,
  published: string,
  subject: Subject<SimVocabulary, SimNode<E>>,
): Measured {
  return measured<SimVocabulary, SimNode<E>>({
    name,
    operation: "add a block",
    published,
    nodesMax: 100,
    open(members) {
      const settings = { ...settingsOf(subject, {}), nodes: members.length };
      const cluster = subject.open(settings, undefined);
      return (node) => cluster.create(node, 0);
    },
    prepare(simulation, members) {
      for (const member of members) {
        simulation.request(member, { type: "clock", unixMs: GENESIS_S * 1000 });
      }
    },
    request: (number) => ({ type: "submit", transaction: `tx${number}` }),
    succeeded: () => true,
    begins: ({ type }) => type === "proposed",
    arrives: ({ added }, first) => first?.type === "proposed" && added.includes(first.hash),
    isBroadcast: true,
    sizeOf: (message) =>
      message.type === "transaction" || message.type === "gossip" ? 0 : encode(messageCodec, message).length,
  });
}

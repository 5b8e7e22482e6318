/** The list of all protocols that the lab can simulate. */

import type { Subject } from "@quorate/lab";

import { admission } from "./admission/subject.ts";
import { proofOfAuthority } from "./blockchain/authority.ts";
import { bft } from "./blockchain/bft.ts";
import { proofOfStake } from "./blockchain/stake.ts";
import { proofOfWork } from "./blockchain/work.ts";
import { vectorClocks } from "./clocks/subject.ts";
import { paxosCommit } from "./commit/paxos-commit.ts";
import { threePhase } from "./commit/three-phase.ts";
import { twoPhase } from "./commit/two-phase.ts";
import { crdt } from "./crdt/subject.ts";
import { crdtText } from "./crdt-text/subject.ts";
import { gossip } from "./gossip/subject.ts";
import { chubby } from "./locks/subject.ts";
import { mesh } from "./mesh/subject.ts";
import { paxos } from "./paxos/subject.ts";
import { raft } from "./raft/subject.ts";
import { replica } from "./replica/subject.ts";
import { zab } from "./zab/subject.ts";

export const catalogue: readonly Subject[] = [
  raft,
  paxos,
  zab,
  replica,
  admission,
  twoPhase,
  threePhase,
  paxosCommit,
  proofOfAuthority,
  proofOfStake,
  proofOfWork,
  bft,
  gossip,
  vectorClocks,
  crdt,
  crdtText,
  mesh,
  chubby,
];

export function subjectNamed(name: string): Subject | undefined {
  return catalogue.find((subject) => subject.name === name);
}

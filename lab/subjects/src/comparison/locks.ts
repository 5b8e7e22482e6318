/**
 * Chubby in the protocol comparison. In the measured operation, a client acquires or releases a lock in a cell that
 * runs on Multi-Paxos.
 */

import { settingsOf } from "@quorate/lab";

import { ServerNode } from "../locks/server-node.ts";
import { chubby } from "../locks/subject.ts";
import type { CellVocabulary } from "../locks/vocabulary.ts";
import type { CellNode } from "../locks/workload.ts";
import { type Measured, measured } from "./measured.ts";

export const LOCKS: Measured = measured<CellVocabulary, CellNode>(
  {
    name: "Chubby",
    operation: "acquire a lock",
    published: "crashes of f of 2f+1 servers (Burrows 2006)",
    nodesMax: 100,
    clients: ["c1", "c2"],
    open(members) {
      const settings = { ...settingsOf(chubby, {}), servers: members.length };
      const cluster = chubby.open(settings, undefined);
      return (node) => cluster.create(node, 0);
    },
    leader: (simulation, members) =>
      members.find((member) => {
        const process = simulation.process(member);
        return process instanceof ServerNode && process.replica.log.role === "leader";
      }),
    request: (number) => ({ type: number % 2 === 0 ? "lock" : "unlock", path: "/lock" }),
    succeeded: (response) => response === "done",
  },
  {
    "read a file": { request: (number) => ({ type: "read", path: `/file${number}` }) },
    "read a cached file": { request: () => ({ type: "read", path: "/file" }) },
  },
);

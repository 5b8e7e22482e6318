/** The workload for the lock service. It creates the clients' operations, and checks the invariants after each step. */

import type { Broken, Invariant, NodeId, Random } from "@quorate/kernel";
import type { Mark, RunView, Settled, Workload } from "@quorate/lab";

import { ClientNode, isClientNote } from "./client-node.ts";
import { FileServer } from "./file-server.ts";
import { ServerNode } from "./server-node.ts";
import type { CellVocabulary, Operation } from "./vocabulary.ts";
import { FILES, LOCK, Checker } from "./checker.ts";

export type CellNode = ServerNode | ClientNode | FileServer;

export const INVARIANTS: readonly Invariant<unknown>[] = [
  { name: "locks-S1", sentence: "a session exists as long as its client has a valid lease" },
  { name: "locks-C1", sentence: "a file in a cache under a valid lease is up to date" },
  { name: "locks-L1", sentence: "a client with a valid lease holds the locks that it believes to hold" },
  { name: "locks-L2", sentence: "no two clients hold a lock under the same lock generation" },
  {
    name: "locks-L3",
    sentence: "an idle client with a valid lease knows of each lock that the cell counts as its own",
  },
  { name: "locks-F1", sentence: "no write of a former holder follows one of a later holder" },
];

export const MARKS: readonly Mark[] = [
  { name: "cached", text: "a read is served from a cache" },
  { name: "stale", text: "a client receives a cache invalidation" },
  { name: "failover", text: "a client follows a new master" },
  { name: "jeopardy", text: "the lease of a client runs out" },
  { name: "safe", text: "a session in jeopardy is saved" },
  { name: "expired", text: "a session expires" },
  { name: "held", text: "a client gets a lock" },
];

const OPERATIONS: readonly Operation["type"][] = [
  "read",
  "read",
  "read",
  "read",
  "write",
  "write",
  "close",
  "remove",
  "lock",
  "unlock",
];

export class CellWorkload implements Workload<CellVocabulary, CellNode> {
  private readonly world: RunView<CellVocabulary, CellNode>;
  private readonly nodes: readonly NodeId[];
  private readonly checker: Checker;
  /** The lock generation of the last write on the file server. */
  private written = 0;

  /** @param isBounded - Whether clocks drift only as much as leases allow for. */
  constructor(world: RunView<CellVocabulary, CellNode>, nodes: readonly NodeId[], isBounded: boolean) {
    this.world = world;
    this.nodes = nodes;
    this.checker = new Checker(isBounded);
  }

  /** Resets the last known write when the file server restarts, because its crash may have undone its last writes. */
  started(_node: NodeId, process: CellNode): void {
    if (process instanceof FileServer) this.written = process.generation;
  }

  stepped(node: NodeId, process: CellNode): Broken | undefined {
    if (process instanceof FileServer) return this.checkOrder(node, process);
    if (process instanceof ClientNode) return this.checker.check(node, process);
    this.checker.observe(process.cell);
    return undefined;
  }

  private checkOrder(node: NodeId, { generation }: FileServer): Broken | undefined {
    const before = this.written;
    this.written = generation;
    if (generation >= before) return undefined;
    const text = `${node} accepts a write with sequencer ${generation} after one with ${before}`;
    return { invariant: "locks-F1", text };
  }

  noted(_node: NodeId, note: CellVocabulary["Note"]): void {
    if (isClientNote(note)) this.world.mark(note.type);
  }

  ask(_op: number, random: Random): Operation {
    const type = OPERATIONS[random.below(OPERATIONS.length)]!;
    if (type === "lock" || type === "unlock") return { type, path: LOCK };
    const paths = type === "remove" ? [...FILES, LOCK] : FILES;
    return { type, path: paths[random.below(paths.length)]! };
  }

  answered(_op: number, response: CellVocabulary["Response"]): Settled {
    if (response === "done") return { type: "served" };
    const clients = this.nodes.filter((node) => this.world.process(node) instanceof ClientNode);
    return { type: "refused", elsewhere: clients[this.world.now % clients.length] };
  }

  /** Returns the servers that act as master. */
  leaders(): readonly NodeId[] {
    return this.nodes.filter((node) => {
      const process = this.world.process(node);
      return process instanceof ServerNode && process.server.master !== undefined;
    });
  }

  /** Returns the clients that hold a lock, or all running clients if none does. */
  leaseHolders(): readonly NodeId[] {
    const clients = this.nodes.flatMap((node) => {
      const process = this.world.process(node);
      return process instanceof ClientNode ? [{ node, process }] : [];
    });
    const holders = clients.filter(({ process }) => process.lock !== undefined);
    return (holders.length > 0 ? holders : clients).map(({ node }) => node);
  }

  missing(core: readonly NodeId[]): string | undefined {
    for (const node of core) {
      const process = this.world.process(node);
      if (!(process instanceof ClientNode)) continue;
      if (process.session?.state(process.now) !== "valid") return `${node} has no session`;
    }
    return undefined;
  }
}

/**
 * The workload for replicas. It creates the clients' requests, and checks the responses against the commands that were
 * executed.
 */

import type {
  Once,
  Replica,
  ReplicaNote,
  ReplicaRequest,
  ReplicaResponse,
  ReplicaVocabulary,
} from "@quorate/consensus";
import { type Journal, REMEMBERED_COMMANDS } from "@quorate/consensus/conformance";
import type { RaftVocabulary } from "@quorate/consensus/raft";
import { BoundedMap, type Broken, invariant, type Invariant, type NodeId, type Random, utf8 } from "@quorate/kernel";
import type { Mark, RunView, Settled, Workload } from "@quorate/lab";

import { BoundedHistory } from "../bounded-history.ts";

export type JournalVocabulary = ReplicaVocabulary<RaftVocabulary, number>;
export type JournalReplica = Replica<RaftVocabulary, number>;

/** The invariants that the workload checks on the responses to clients. */
export const CLIENT_INVARIANTS: readonly Invariant<unknown>[] = [
  { name: "replica-S4", sentence: "a read sees every command that was answered before the read began" },
  { name: "log-L2", sentence: "a command is answered with its own result" },
  { name: "log-L4", sentence: "a command that was definitely rejected is never executed" },
];

export const MARKS: readonly Mark[] = [
  { name: "executed", text: "a command is executed and answered" },
  { name: "forwarded", text: "a command is answered by a follower" },
  { name: "read", text: "a linearizable read is answered" },
  { name: "lease-read", text: "a read under a lease is answered" },
  { name: "checkpoint", text: "a replica replaces its log by a checkpoint" },
  { name: "snapshot-sent", text: "a lagging replica receives a snapshot" },
  { name: "snapshot-failed", text: "the transfer of a snapshot fails" },
  { name: "restored", text: "a replica installs a snapshot" },
  { name: "session", text: "a session is opened" },
  { name: "repeated", text: "a command of a session is submitted twice and executed once" },
  { name: "recovered", text: "a replica recovers its state from disk" },
];

const MARK_OF: { readonly [K in ReplicaNote["type"]]?: string } = {
  checkpoint: "checkpoint",
  snapshotSent: "snapshot-sent",
  snapshotFailed: "snapshot-failed",
  restored: "restored",
};

type Pending =
  | { readonly type: "execute"; readonly node: NodeId; readonly command: string; readonly isRepeated: boolean }
  | {
      readonly type: "read";
      readonly node: NodeId;
      readonly isLease: boolean;
      /** Number of commands that were answered before the read began. */
      readonly answered: number;
    }
  | { readonly type: "other"; readonly node: NodeId };

interface Session {
  readonly name: string;
  sequence: number;
  /** The session's last command, which the client may submit again. */
  command: string;
}

export class ReplicaWorkload implements Workload<JournalVocabulary, JournalReplica> {
  private readonly simulation: RunView<JournalVocabulary, JournalReplica>;
  private readonly nodes: readonly NodeId[];
  private readonly leases: boolean;
  /** The commands in the order of their execution, numbered from 1. */
  private readonly executed: BoundedHistory<string> = new BoundedHistory(2 * REMEMBERED_COMMANDS);
  private readonly pending: Map<number, Pending> = new Map();
  private readonly rejected: BoundedMap<string, true> = new BoundedMap(2 * REMEMBERED_COMMANDS);
  private session: Session | undefined;
  /** Number of commands that have been answered or seen by a read. Every later read must see at least as many. */
  private seen = 0;

  constructor(
    simulation: RunView<JournalVocabulary, JournalReplica>,
    nodes: readonly NodeId[],
    { leases }: { readonly leases: boolean },
  ) {
    this.simulation = simulation;
    this.nodes = nodes;
    this.leases = leases;
  }

  started(_node: NodeId, replica: JournalReplica): void {
    if (replica.applied > 0) this.simulation.mark("recovered");
  }

  noted(_node: NodeId, note: JournalVocabulary["Note"]): void {
    const mark = note.type === "log" ? undefined : MARK_OF[note.type];
    if (mark !== undefined) this.simulation.mark(mark);
  }

  stepped(node: NodeId, { machine }: JournalReplica): Broken | undefined {
    const journal = machine as Journal;
    while (this.executed.last < journal.length) {
      const command = journal.at(this.executed.last)!;
      this.executed.push(command);
      if (!this.rejected.has(command)) continue;
      return { invariant: "log-L4", text: `${node} executes ${command}, which was rejected` };
    }
    return undefined;
  }

  // Requests.

  ask(op: number, random: Random, node: NodeId): ReplicaRequest {
    const draw = random.below(100);
    if (draw < 3) return this.other(op, node, { type: "transfer", to: undefined });
    if (draw < 6) return this.other(op, node, { type: "checkpoint" });
    if (draw < 8) return this.other(op, node, { type: "open", timeMs: op });
    if (draw < 35) {
      const isLease = this.leases && random.chance(1, 2);
      this.pending.set(op, { type: "read", node, isLease, answered: this.seen });
      return { type: "read", level: isLease ? "lease" : "linearizable" };
    }
    const { session } = this;
    if (session === undefined || !random.chance(1, 3)) return this.execute(op, node, `x${op}`);
    const isRepeated = session.sequence > 0 && random.chance(1, 2);
    if (!isRepeated) {
      session.sequence++;
      session.command = `s${op}`;
    }
    const once = { session: session.name, sequence: session.sequence };
    return this.execute(op, node, session.command, once, isRepeated);
  }

  private other(op: number, node: NodeId, request: ReplicaRequest): ReplicaRequest {
    this.pending.set(op, { type: "other", node });
    return request;
  }

  private execute(op: number, node: NodeId, command: string, once?: Once, isRepeated: boolean = false): ReplicaRequest {
    this.pending.set(op, { type: "execute", node, command, isRepeated });
    return { type: "execute", command: utf8(command), timeMs: op, once };
  }

  // Responses.

  answered(op: number, response: ReplicaResponse<number>): Settled {
    const request = this.pending.get(op);
    invariant(request !== undefined, "a response must belong to a request");
    this.pending.delete(op);
    switch (response.type) {
      case "executed":
        return this.onExecuted(request, response.result);
      case "readable":
        return this.onReadable(request);
      case "opened":
        this.simulation.mark("session");
        this.session = { name: response.session, sequence: 0, command: "" };
        return { type: "served" };
      case "rejected":
        // After a definite rejection, the command must never execute. Check that only for commands without a session,
        // whose names start with "x". A command with a session may be a retry, and an earlier try may have executed.
        if (request.type === "execute" && response.definite && request.command.startsWith("x")) {
          this.rejected.set(request.command, true);
        }
        return { type: "refused", elsewhere: response.leader };
      case "sessionLost":
        this.session = undefined;
        return { type: "refused", elsewhere: undefined };
      default:
        return { type: "served" };
    }
  }

  private onExecuted(request: Pending, index: number): Settled {
    const command = this.executed.at(index + 1);
    if (request.type !== "execute" || command !== request.command) {
      const asked = request.type === "execute" ? request.command : request.type;
      const text = `${request.node} answers ${asked} with ${index}, which is the index of ${command ?? "no command"}`;
      return { type: "broken", broken: { invariant: "log-L2", text } };
    }
    this.simulation.mark("executed");
    if (request.isRepeated) this.simulation.mark("repeated");
    if (this.simulation.process(request.node)?.log.role !== "leader") this.simulation.mark("forwarded");
    this.seen = Math.max(this.seen, index + 1);
    return { type: "served" };
  }

  private onReadable(request: Pending): Settled {
    const replica = this.simulation.process(request.node);
    if (request.type !== "read" || replica === undefined) return { type: "served" };
    this.simulation.mark(request.isLease ? "lease-read" : "read");
    const { length } = replica.machine as Journal;
    if (length < request.answered) {
      const text = `a read on ${request.node} sees ${length} commands, but ${request.answered} were answered before it began`;
      return { type: "broken", broken: { invariant: "replica-S4", text } };
    }
    this.seen = Math.max(this.seen, length);
    return { type: "served" };
  }

  abandoned(op: number): void {
    this.pending.delete(op);
  }

  // Progress of the cluster.

  /** Returns the nodes that believe they lead, the one with the latest term first. */
  leaders(): readonly NodeId[] {
    return this.nodes
      .flatMap((node) => {
        const log = this.simulation.process(node)?.log;
        return log?.role === "leader" ? [{ node, term: log.term }] : [];
      })
      .toSorted((a, b) => b.term - a.term)
      .map(({ node }) => node);
  }

  leaseHolders(): readonly NodeId[] {
    return this.leaders();
  }

  missing(core: readonly NodeId[]): string | undefined {
    if (!this.leaders().some((node) => core.includes(node))) return "there is no leader";
    for (const node of core) {
      const journal = this.simulation.process(node)?.machine as Journal | undefined;
      if (journal === undefined) return `${node} is down`;
      if (journal.length === this.executed.last) continue;
      return `${node} has executed ${journal.length} of ${this.executed.last} commands`;
    }
    return undefined;
  }
}

/**
 * Records the leases of a run as the masters and as the clients see them, together with the lock's holders and their
 * writes. All times are converted to simulation time, because the nodes' clocks may be offset and may drift.
 */

import type { NodeId } from "@quorate/kernel";
import type { Spectator } from "@quorate/lab";
import {
  type CellNode,
  type CellVocabulary,
  ClientNode,
  FILES,
  LOCK,
  ServerNode,
  type WriteNote,
} from "@quorate/subjects/chubby";

import type { Frame } from "../../play/frame.ts";
import { Track } from "../../play/track.ts";

export interface Lease {
  /**
   * The lease's number, from 1. Each client's leases are numbered separately on the master's side and on the client's.
   */
  readonly number: number;
  readonly fromMs: number;
  readonly endMs: number;
}

/** The deadlines of a client's session, as the client knows them after a simulation step. */
interface Deadlines {
  readonly session: string;
  readonly leaseEndMs: number;
  readonly graceEndMs: number;
  /** False for a client with a planted bug, which relies on its session after the end of the lease. */
  readonly hasJeopardy: boolean;
}

/** One client's sessions, as seen by the master and by the client. */
export interface Sessions {
  readonly atMaster: Lease[];
  readonly atClient: Lease[];
  readonly deadlines: Track<Deadlines | undefined>;
  /** The times at which the cell ended one of this client's sessions. */
  readonly endTimes: number[];
}

export interface Holder {
  readonly client: NodeId;
  readonly generation: number;
}

export class Leases implements Spectator {
  readonly clients: Map<NodeId, Sessions> = new Map();
  /** The epoch of each replica while it is a master. */
  readonly masters: Map<NodeId, Track<number | undefined>> = new Map();
  readonly holders: Track<Holder | undefined> = new Track();
  /**
   * The history of the content generation (Chubby's version number) of each file in `FILES`. It is 0 while the file
   * does not exist.
   */
  readonly files: Track<readonly number[]> = new Track();
  readonly writes: (WriteNote & { readonly atMs: number })[] = [];
  private simulation: { readonly now: number } = { now: 0 };
  /** What each node's clock showed at the start of the run. */
  private readonly offsets: Map<NodeId, number> = new Map();
  /** Maps each session to the client that began it. */
  private readonly owners: Map<string, NodeId> = new Map();
  /**
   * The last lease expiry that we saw for each pair of node and session, in that node's clock time. When the value
   * changes, a new lease has begun.
   */
  private readonly ends: Map<string, number> = new Map();
  /** The highest revision that any replica has reached so far. */
  private revision = 0;
  private living: readonly string[] = [];

  opened(simulation: { readonly now: number }): void {
    this.simulation = simulation;
  }

  started(node: NodeId, process: CellNode): void {
    if (process instanceof ServerNode && !this.masters.has(node)) this.masters.set(node, new Track());
    if (!(process instanceof ClientNode) || this.clients.has(node)) return;
    this.clients.set(node, { atMaster: [], atClient: [], deadlines: new Track(), endTimes: [] });
  }

  stopped(node: NodeId): void {
    (this.masters.get(node) ?? this.clients.get(node)?.deadlines)?.set(this.simulation.now, undefined);
  }

  sent(from: NodeId, _to: NodeId, message: CellVocabulary["Message"]): void {
    if (message.type === "call" && message.call.type === "begin") this.owners.set(message.call.session, from);
  }

  noted(_node: NodeId, note: CellVocabulary["Note"]): void {
    if (note.type === "write") this.writes.push({ ...note, atMs: this.simulation.now });
  }

  stepped(node: NodeId, process: CellNode): void {
    if (!("now" in process)) return;
    if (!this.offsets.has(node)) this.offsets.set(node, process.now);
    if (process instanceof ClientNode) return this.observeClient(node, process);
    this.observeMaster(node, process);
    if (process.cell.revision > this.revision) this.observeCell(process);
  }

  private observeClient(node: NodeId, { session, now }: ClientNode): void {
    const { deadlines, atClient } = this.clients.get(node)!;
    const atMs = this.simulation.now;
    if (session === undefined) {
      if (deadlines.last !== undefined) deadlines.set(atMs, undefined);
      return;
    }
    const leaseEnd = session.remainingMs(0);
    if (!this.isNew(node, session.name, leaseEnd)) return;
    const leaseEndMs = this.timeOf(node, now, leaseEnd);
    const graceEndMs = this.timeOf(node, now, leaseEnd + session.remainingMs(leaseEnd));
    const hasJeopardy = session.state(leaseEnd) !== "valid";
    deadlines.set(atMs, { session: session.name, leaseEndMs, graceEndMs, hasJeopardy });
    // A paused client may process a reply so late that the lease in it has already expired. Such a lease is not
    // recorded.
    if (leaseEndMs > atMs) this.add(atClient, leaseEndMs);
  }

  private observeMaster(node: NodeId, { server: { master }, cell, now }: ServerNode): void {
    const epochs = this.masters.get(node)!;
    if (epochs.last !== master?.epoch) epochs.set(this.simulation.now, master?.epoch);
    if (master === undefined) return;
    for (const session of cell.sessions.keys()) {
      const end = master.leaseEnd(session);
      if (end === undefined || !this.isNew(node, session, end)) continue;
      this.add(this.sessionsOf(session).atMaster, this.timeOf(node, now, end));
    }
  }

  private observeCell({ cell }: ServerNode): void {
    const atMs = this.simulation.now;
    this.revision = cell.revision;
    this.files.set(
      atMs,
      FILES.map((path) => cell.files.get(path)?.contentGeneration ?? 0),
    );
    for (const session of this.living) {
      if (!cell.sessions.has(session)) this.sessionsOf(session).endTimes.push(atMs);
    }
    this.living = [...cell.sessions.keys()];
    const client = this.owners.get(cell.handles.firstHolder(LOCK)?.session ?? "");
    const holder = client === undefined ? undefined : { client, generation: cell.files.get(LOCK)?.lockGeneration ?? 0 };
    if (holder?.generation !== this.holders.last?.generation) this.holders.set(atMs, holder);
  }

  private sessionsOf(session: string): Sessions {
    return this.clients.get(this.owners.get(session)!)!;
  }

  private isNew(node: NodeId, session: string, end: number): boolean {
    const key = `${node} ${session}`;
    if (this.ends.get(key) === end) return false;
    this.ends.set(key, end);
    return true;
  }

  private add(leases: Lease[], endMs: number): void {
    leases.push({ number: leases.length + 1, fromMs: this.simulation.now, endMs });
  }

  /**
   * Converts a reading of a node's clock (`then`) to simulation time, given that the clock shows `now` at present. The
   * clock's rate is constant.
   */
  private timeOf(node: NodeId, now: number, then: number): number {
    const atMs = this.simulation.now;
    const passed = now - this.offsets.get(node)!;
    return Math.round(atMs + (then - now) * (passed === 0 ? 1 : atMs / passed));
  }
}

export function leasesOf({ observer }: Frame): Leases {
  return observer as Leases; // Safe: this display created the observer.
}

/** The master with the latest epoch. */
export function masterOf(frame: Frame): NodeId | undefined {
  const epochs = [...leasesOf(frame).masters].flatMap(([node, track]) => {
    const epoch = track.at(frame.atMs);
    return epoch === undefined ? [] : [{ node, epoch }];
  });
  return epochs.toSorted((a, b) => a.epoch - b.epoch).at(-1)?.node;
}

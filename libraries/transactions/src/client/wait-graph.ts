/**
 * Who waits for whom, in all databases together. The nodes are sessions, and there are two kinds of edge. A _lock_
 * leads from a waiting session to one that blocks it in the same database. A _note_ leads from a run's idle session to
 * the session in which that run is waiting. Each database finds the cycles that consist only of its locks, so we look
 * for those with a note.
 */

export type Edge = readonly [from: string, to: string];

export class WaitGraph {
  private readonly locks: readonly Edge[];
  private readonly notes: readonly Edge[];
  private readonly successors: ReadonlyMap<string, readonly string[]>;

  constructor(locks: readonly Edge[] = [], notes: readonly Edge[] = []) {
    this.locks = locks;
    this.notes = notes;
    this.successors = successorsOf([...locks, ...notes]);
  }

  /** Returns the graph of the edges that this graph and the other one both have. */
  intersect(other: WaitGraph): WaitGraph {
    const common = (own: readonly Edge[], others: readonly Edge[]) => {
      const known = new Set(others.map(String));
      return own.filter((edge) => known.has(String(edge)));
    };
    return new WaitGraph(common(this.locks, other.locks), common(this.notes, other.notes));
  }

  /** Returns the sessions for which this one waits, directly or not, and itself. */
  awaitedBy(session: string): ReadonlySet<string> {
    return reachable(this.successors, session);
  }

  /**
   * Chooses one run of each deadlock, and returns the sessions in which those runs wait. Every process that sees the
   * same graph makes the same choice.
   *
   * The victim is the run that blocks the fewest sessions in its idle database. If one run has locked in the wrong
   * order, its opponent has all the others queued behind it. Rejecting the opponent would only put the next of them in
   * its place.
   */
  victims(): ReadonlySet<string> {
    const waiters = successorsOf(this.locks.map(([from, to]) => [to, from]));
    const inCycles = this.notes
      .filter(([idle]) => waiters.has(idle))
      .map(([idle, waiting]) => ({
        idle,
        waiting,
        awaited: this.awaitedBy(waiting),
        cost: reachable(waiters, idle).size,
      }))
      .filter(({ idle, awaited }) => awaited.has(idle))
      .toSorted((a, b) => a.cost - b.cost || (a.idle + a.waiting < b.idle + b.waiting ? -1 : 1));
    const isFirst = (own: (typeof inCycles)[number]) =>
      own === inCycles.find((other) => own.awaited.has(other.idle) && other.awaited.has(own.idle));
    return new Set(inCycles.filter(isFirst).map(({ waiting }) => waiting));
  }
}

function successorsOf(edges: readonly Edge[]): ReadonlyMap<string, readonly string[]> {
  const successors = new Map<string, string[]>();
  for (const [from, to] of edges) successors.getOrInsert(from, []).push(to);
  return successors;
}

function reachable(successors: ReadonlyMap<string, readonly string[]>, start: string): ReadonlySet<string> {
  const found = new Set([start]);
  for (const session of found) for (const next of successors.get(session) ?? []) found.add(next);
  return found;
}

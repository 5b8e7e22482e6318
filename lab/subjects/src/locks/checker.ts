/**
 * Checks the clients of the lock service. While a client's lease is valid, its view of its session, lock and cache must
 * match the true state. The replica that has executed the most commands supplies that state.
 */

import type { Broken, NodeId } from "@quorate/kernel";
import type { Cell } from "@quorate/chubby-protocol";

import type { ClientNode } from "./client-node.ts";

export const LOCK = "/lock";
export const FILES: readonly string[] = ["/a", "/b", "/ephemeral"];

/** The part of the lock service's latest state that clients rely on. */
interface CellState {
  readonly revision: number;
  readonly sessions: ReadonlySet<string>;
  /** The content generation (version) of each file, or 0 if the file does not exist. */
  readonly files: ReadonlyMap<string, number>;
  /** The session that holds the lock. */
  readonly holder: string | undefined;
}

export class Checker {
  private readonly isBounded: boolean;
  private cell: CellState = { revision: 0, sessions: new Set(), files: new Map(), holder: undefined };
  /** The session that held the lock in each lock generation. */
  private readonly generations: Map<number, string> = new Map();

  /** @param isBounded - Whether clocks drift only as much as leases allow for. */
  constructor(isBounded: boolean) {
    this.isBounded = isBounded;
  }

  /** Called after a replica's step. Adopts its state if it is the most advanced so far. */
  observe(cell: Cell): void {
    if (cell.revision > this.cell.revision) this.cell = cellStateOf(cell);
  }

  /** Called after a client's step. Checks its session, lock and cache against the cell's state. */
  check(node: NodeId, { session, now, lock, isReady }: ClientNode): Broken | undefined {
    if (session?.state(now) !== "valid") return undefined;
    const { name } = session;
    if (lock !== undefined) {
      const other = this.generations.get(lock) ?? name;
      this.generations.set(lock, other);
      if (other !== name) {
        return { invariant: "locks-L2", text: `${node} holds the lock as ${lock}, as ${other} did` };
      }
    }
    if (!this.isBounded) return undefined;
    const { sessions, holder, files } = this.cell;
    if (!sessions.has(name)) {
      return { invariant: "locks-S1", text: `${node} has a lease, but its session has ended` };
    }
    if (lock !== undefined && holder !== name) {
      return { invariant: "locks-L1", text: `${node} holds the lock, but the cell has ${holder}` };
    }
    // While an operation is running, the client may not have heard of a grant yet, or its release may be on its way.
    if (lock === undefined && holder === name && isReady) {
      return { invariant: "locks-L3", text: `${node} believes its lock lost, but the cell counts it as the holder` };
    }
    for (const [path, { stat }] of session.cache.files) {
      const cached = stat?.contentGeneration ?? 0;
      const actual = files.get(path) ?? 0;
      if (cached === actual) continue;
      const text = `${node} has ${path} of generation ${cached}, but it is ${actual}`;
      return { invariant: "locks-C1", text };
    }
    return undefined;
  }
}

function cellStateOf({ revision, sessions, files, handles }: Cell): CellState {
  const generations = FILES.map((path) => [path, files.get(path)?.contentGeneration ?? 0] as const);
  const holder = handles.holdersOf(LOCK)[0]?.session;
  return { revision, sessions: new Set(sessions.keys()), files: new Map(generations), holder };
}

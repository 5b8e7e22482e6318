/**
 * Replays all changes that a simulation commits on a model of the tree, which has a few nodes below the root. It keeps
 * the model's state after each zxid, so that replicas and replies can be compared with it.
 */

import { type Applied, LARGE_VALUE_BYTES, Slices } from "@quorate/consensus";
import { invariant } from "@quorate/kernel";
import type { ServiceRun } from "@quorate/simulation";

import { decodeServerCommand, LoggedRequest, REQUEST } from "../state/commands.ts";
import { Code } from "../state/errors.ts";
import { dataChecksum } from "../state/node-data.ts";
import type { StoreResult } from "../state/results.ts";
import type { SessionId } from "../state/session-id.ts";
import { CLOSE_SESSION, EPOCH, ZooKeeperStore } from "../state/store.ts";
import { JuteReader } from "../wire/reader.ts";

export type Run = ServiceRun<ZooKeeperStore, Uint8Array, Uint8Array>;

export const PATHS: readonly string[] = ["/a", "/b", "/c"];

interface ModelNode {
  readonly data: string;
  readonly version: number;
  /** The session that owns an ephemeral node, or 0 for a persistent node. */
  readonly owner: SessionId;
}

export type State = ReadonlyMap<string, ModelNode>;

export interface Write {
  /**
   * A number that identifies the write, and increases with each request in the simulation. The data to write is derived
   * from it. It is also appended to the request, where servers ignore it but the checker can read it.
   */
  readonly xid: number;
  readonly type: "create" | "createEphemeral" | "setData" | "delete";
  readonly path: string;
  /** The expected version, or -1 for any. */
  readonly version: number;
  /** The previous write on the same connection. */
  readonly previous: Write | undefined;
  outcome?: { readonly zxid: number; readonly code: number };
}

interface ModelSession {
  /** The latest request that has taken effect. */
  latestXid: number;
  endZxid: number;
}

/** Returns the data for a write. Every third write's data is large enough to be stored on disk. */
export function dataOf(xid: number): string {
  return `${xid}`.padEnd(xid % 3 === 0 ? LARGE_VALUE_BYTES : 0, ".");
}

export class History {
  readonly writes: Map<number, Write> = new Map();
  readonly sessions: Map<SessionId, ModelSession> = new Map();
  private readonly run: Run;
  /** The latest zxid that any replica has applied. */
  zxid: number = new ZooKeeperStore().zxid;
  private readonly states: State[] = [new Map()];
  /** The index in `states` of each zxid. */
  private readonly indices = new Map([[this.zxid, 0]]);

  constructor(run: Run) {
    this.run = run;
  }

  at(zxid: number): State {
    return this.states[this.indices.get(zxid)!]!;
  }

  /** Returns the model's states from zxid `first` to zxid `last`, inclusive. */
  between(first: number, last: number): readonly State[] {
    return this.states.slice(this.indices.get(first), this.indices.get(last)! + 1);
  }

  hasEnded(session: SessionId, zxid: number = this.zxid): boolean {
    return this.sessions.get(session)!.endZxid <= zxid;
  }

  /**
   * Checks a replica against the model after it has applied a command. The first replica to apply a command extends the
   * history.
   */
  onApplied(store: ZooKeeperStore, command: Uint8Array, result: StoreResult): void {
    if (store.zxid > this.zxid) {
      const epochZxid = store.zxid - (store.zxid % EPOCH);
      if (epochZxid > this.zxid) this.push(this.at(this.zxid), epochZxid);
      if (command[0] === REQUEST) this.onRequest(command, result);
      else this.onServerCommand(store, command, result);
      while (this.zxid < store.zxid) this.push(this.at(this.zxid));
    }
    let stored = 0;
    for (const path of PATHS) {
      const row = store.tree.find(path);
      const data = row === undefined ? undefined : store.tree.nodes.dataAt(row);
      const expected = this.at(store.zxid).get(path);
      if (typeof data === "object") stored++;
      // Compare checksums instead of reading large data from disk. Such a read could use up an injected disk fault that
      // is meant for the clients' requests.
      if (data === expected?.data || dataChecksum(data) === dataChecksum(expected?.data)) continue;
      const owner = row === undefined ? expected!.owner : store.tree.stat(row).ephemeralOwner;
      this.run.violated(
        owner === 0 ? "linearizable-writes" : "ephemerals",
        `${path} is ${JSON.stringify(data)} instead of ${expected?.data} at zxid ${store.zxid}`,
      );
    }
    invariant(stored === store.values.count, "each value belongs to a node");
  }

  private onRequest(command: Uint8Array, { zxid, code }: StoreResult): void {
    const { session: id, op } = new LoggedRequest(command);
    if (op === CLOSE_SESSION) return code === Code.ok ? this.end(id) : undefined;
    const { run } = this;
    const write = this.writes.get(new JuteReader(command, command.length - 4).int())!;
    const { xid, previous } = write;
    if (write.outcome !== undefined) run.violated("linearizable-writes", `write ${xid} is executed twice`);
    write.outcome = { zxid, code };
    if (code === Code.sessionMoved) return run.mark("moved");
    const expected = this.hasEnded(id) ? Code.sessionExpired : this.execute(write, id);
    if (code !== expected)
      run.violated("linearizable-writes", `write ${xid} has the code ${code} instead of ${expected}`);
    if (code === Code.sessionExpired) return;
    const session = this.sessions.get(id)!;
    if (previous !== undefined && previous.outcome === undefined) {
      run.violated("fifo-order", `write ${xid} is executed without write ${previous.xid} before it`);
    }
    if (xid < session.latestXid)
      run.violated("fifo-order", `write ${xid} is executed after request ${session.latestXid}`);
    session.latestXid = xid;
  }

  private execute({ xid, type, path, version }: Write, session: SessionId): Code {
    const state = new Map(this.at(this.zxid));
    const node = state.get(path);
    const data = dataOf(xid);
    if (type === "create" || type === "createEphemeral") {
      if (node !== undefined) return Code.nodeExists;
      state.set(path, { data, version: 0, owner: type === "create" ? 0 : session });
    } else if (node === undefined) return Code.noNode;
    else if (version !== -1 && version !== node.version) return Code.badVersion;
    else if (type === "delete") state.delete(path);
    else state.set(path, { ...node, data, version: node.version + 1 });
    this.push(state);
    return Code.ok;
  }

  private onServerCommand(store: ZooKeeperStore, bytes: Uint8Array, { session }: StoreResult): void {
    const command = decodeServerCommand(bytes);
    if (command.type === "open") this.sessions.set(session!.id, { latestXid: 0, endZxid: Infinity });
    // Each session that ends takes one zxid, in this order.
    const candidates = command.type === "expire" ? command.sessions.map(({ id }) => id) : this.sessions.keys();
    for (const id of candidates) {
      if (this.hasEnded(id) || store.sessions.get(id) !== undefined) continue;
      this.run.mark("expired");
      this.end(id);
    }
  }

  private push(state: State, zxid: number = this.zxid + 1): void {
    this.zxid = zxid;
    this.indices.set(zxid, this.states.push(state) - 1);
  }

  private end(session: SessionId): void {
    this.push(new Map([...this.at(this.zxid)].filter(([, { owner }]) => owner !== session)));
    this.sessions.get(session)!.endZxid = this.zxid;
  }
}

/** The production store, which reports each command to the history. */
export function observedStore(history: History): ZooKeeperStore {
  const store = new ZooKeeperStore();
  const apply = store.applyInSlices.bind(store);
  store.applyInSlices = (command: Uint8Array, at: Applied) => {
    const result = Slices.finish(apply(command, at));
    history.onApplied(store, command, result);
    return result;
  };
  return store;
}

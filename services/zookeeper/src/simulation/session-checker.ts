/** Compares the replies and events of one session with the {@link History}. */

import { readChildren, readNode, readStat } from "../client/replies.ts";
import { EventType } from "../state/data-tree.ts";
import { Code } from "../state/errors.ts";
import { type History, PATHS, type Run, type State, type Write } from "./history.ts";
import type { Reply } from "./packets.ts";

export interface ReadRequest {
  readonly xid: number;
  readonly type: "exists" | "getData" | "getChildren2";
  readonly path: string;
  readonly isWatched: boolean;
}

export type Request =
  | Write
  | ReadRequest
  /** `committed` is the latest committed zxid at the time when the `sync` was sent. */
  | { readonly xid: number; readonly type: "sync"; readonly committed: number }
  | { readonly xid: number; readonly type: "setWatches" | "close" };

interface Watch {
  /** The kind of watch, which decides in which list of a `setWatches` request it is sent. */
  readonly kind: "data" | "exist" | "children";
  /** The watched node has not changed up to this zxid, so only later changes may fire the watch. */
  since: number;
}

export class SessionChecker {
  /** The highest zxid that the session has seen in a reply. */
  lastZxid = 0;
  /** The watches that have not fired, by path. Only the root gets a watch on its children. */
  readonly watches: Map<string, Watch> = new Map();
  private readonly run: Run;
  private readonly history: History;
  private readonly session: number;

  constructor(run: Run, history: History, session: number) {
    this.run = run;
    this.history = history;
    this.session = session;
  }

  /**
   * Checks a reply against the history.
   * @param later - The requests that follow this one on the connection.
   * @param isReadOnly - Whether the connection is read-only. It then does not replace the previous connection, whose
   *   writes may still take effect.
   */
  onReply(request: Request, reply: Reply, later: readonly Request[], isReadOnly: boolean): void {
    const { run } = this;
    const { xid, zxid, code } = reply;
    if (xid !== request.xid) return run.violated("fifo-order", `reply ${xid} precedes reply ${request.xid}`);
    if (zxid < this.lastZxid)
      return run.violated("monotonic-reads", `reply ${xid} has zxid ${zxid}, after ${this.lastZxid}`);
    this.lastZxid = zxid;
    if (request.type === "setWatches") return this.onWatchesSet(zxid);
    this.checkWatches("event-before-data", zxid);
    if (code === Code.notReadOnly && isReadOnly) return;
    const session = this.history.sessions.get(this.session)!;
    if (!isReadOnly) session.latestXid = Math.max(session.latestXid, xid);
    if ("isWatched" in request) this.onRead(request, reply, later);
    else if ("previous" in request) this.onWritten(request, reply);
    else if (request.type === "sync" && zxid < request.committed) {
      run.violated("sync", `sync ${xid} ends at zxid ${zxid}, but ${request.committed} was committed before it`);
    }
  }

  onPing(zxid: number): void {
    this.checkWatches("no-lost-watch", zxid);
    if (this.history.hasEnded(this.session, zxid)) {
      this.run.violated("ephemerals", `a server that has ended session ${this.session} still answers its pings`);
    }
  }

  onEvent(type: number, path: string): void {
    const watch = this.watches.get(path);
    this.watches.delete(path);
    this.run.mark("event");
    if (watch !== undefined && this.changes(path, watch, this.history.zxid).includes(type)) return;
    this.run.violated("no-false-event", `an event of type ${type} for ${path} has no watch or no change`);
  }

  private onWritten({ xid, outcome }: Write, { zxid, code }: Reply): void {
    if (outcome?.code === code && outcome.zxid <= zxid) return this.run.served();
    this.run.violated("linearizable-writes", `write ${xid} is answered with ${code}, but the log has ${outcome?.code}`);
  }

  private onRead(request: ReadRequest, reply: Reply, later: readonly Request[]): void {
    const { xid, type, path, isWatched } = request;
    const { zxid, code } = reply;
    const next = later.find((each) => "previous" in each);
    if (next !== undefined) this.run.mark("pipelined");
    if (next?.outcome !== undefined && next.outcome.zxid <= zxid) {
      return this.run.violated("fifo-order", `read ${xid} sees the later write ${next.xid} of its session`);
    }
    const [actual, expected] = [shown(request, reply), modelled(request, this.history.at(zxid))];
    if (actual !== expected) {
      this.run.violated("monotonic-reads", `read ${xid} of ${path} returns "${actual}" instead of "${expected}"`);
    }
    if (!isWatched || (code !== Code.ok && type !== "exists")) return;
    const kind = type === "getChildren2" ? "children" : code === Code.ok ? "data" : "exist";
    this.watches.set(path, { kind, since: zxid });
  }

  private onWatchesSet(zxid: number): void {
    for (const [path, watch] of this.watches) {
      // As in ZooKeeper, a node that is created and deleted while the client is disconnected causes no event.
      if (watch.kind === "exist" && !this.history.at(zxid).has(path)) watch.since = zxid;
    }
    this.checkWatches("no-lost-watch", zxid);
  }

  private checkWatches(guarantee: string, zxid: number): void {
    for (const [path, watch] of this.watches) {
      if (this.changes(path, watch, zxid).length > 0) {
        return this.run.violated(
          guarantee,
          `${path} has changed between zxids ${watch.since} and ${zxid}, without an event`,
        );
      }
      watch.since = Math.max(watch.since, zxid);
    }
  }

  /** Returns the types of the events that a watch may cause up to the zxid `until`. */
  private changes(path: string, { kind, since }: Watch, until: number): readonly number[] {
    const types: number[] = [];
    const states = this.history.between(since, until);
    for (let i = 1; i < states.length; i++) {
      const [before, after] = [states[i - 1]!, states[i]!];
      if (kind === "children") {
        if (before.size !== after.size) types.push(EventType.childrenChanged);
      } else if (before.get(path) !== after.get(path)) {
        // After a reconnection, a node that was deleted and created again is reported as changed.
        const present = kind === "exist" ? EventType.created : EventType.dataChanged;
        types.push(after.has(path) ? present : EventType.deleted);
      }
    }
    return types;
  }
}

function shown({ type }: ReadRequest, { code, body }: Reply): string {
  if (code !== Code.ok) return `error ${code}`;
  if (type === "getChildren2") return readChildren(body).toSorted().join();
  const { data, stat } = type === "exists" ? { data: "", stat: readStat(body) } : readNode(body);
  return `${data} ${stat.version} ${stat.ephemeralOwner}`;
}

function modelled({ type, path }: ReadRequest, state: State): string {
  if (type === "getChildren2") {
    return [...PATHS.filter((each) => state.has(each)).map((each) => each.slice(1)), "zookeeper"].join();
  }
  const node = state.get(path);
  if (node === undefined) return `error ${Code.noNode}`;
  return `${type === "exists" ? "" : node.data} ${node.version} ${node.owner}`;
}

/**
 * What the page shows of a ZooKeeper server: its replica of the znode tree and the sessions, and the watches registered
 * with it.
 */

import type { NodeId } from "@quorate/kernel";
import type { Server } from "@quorate/zookeeper/simulation";

import type { Frame, FrameNode } from "../../play/frame.ts";

export interface Znode {
  readonly path: string;
  /** The id of the session that owns an ephemeral znode, or 0 for a persistent znode. */
  readonly owner: number;
  readonly version: number;
}

export interface Watch {
  readonly session: number;
  readonly path: string;
}

export interface ServerView {
  readonly role: "leader" | "follower" | "looking";
  readonly zxid: number;
  /**
   * All znodes except the root and `/zookeeper`, which every tree has. Siblings are sorted by sequence number, or else
   * by name.
   */
  readonly znodes: readonly Znode[];
  readonly sessions: readonly { readonly id: number; readonly timeoutMs: number }[];
  readonly watches: readonly Watch[];
}

/** The number of digits in the sequence number at the end of a sequential znode's name. */
const DIGITS = 10;

/** Extracts what the page shows of a server. Returns the previous result, `before`, if nothing has changed. */
export function serverView(server: Server, before: ServerView | undefined): ServerView {
  const { store } = server;
  const role = server.role === "leader" || server.role === "follower" ? server.role : "looking";
  const watches = watchesOf(server);
  // The tree and the set of sessions only change with the zxid.
  if (before?.zxid === store.finishedZxid) {
    const isSame = before.role === role && JSON.stringify(before.watches) === JSON.stringify(watches);
    return isSame ? before : { ...before, role, watches };
  }
  const { tree } = store;
  const znodes = Array.from(tree.below(tree.find("/")!), (row) => {
    const { ephemeralOwner: owner, version } = tree.stat(row);
    return { path: tree.nodes.pathAt(row)!, owner: Number(owner), version };
  })
    .filter(({ path }) => !path.startsWith("/zookeeper"))
    .toSorted((a, b) => a.path.slice(-DIGITS).localeCompare(b.path.slice(-DIGITS)));
  // Only sessions that were imported from ZooKeeper have ids that are too large for a number, and the lab has none.
  const sessions = store.sessions.all().map(({ id, timeoutMs }) => ({ id: Number(id), timeoutMs }));
  return { role, zxid: store.finishedZxid, znodes, sessions, watches };
}

function watchesOf({ watches }: Server): readonly Watch[] {
  if (watches === undefined || watches.isEmpty) return [];
  return Object.values(watches.lists).flatMap(({ byWatcher }) => {
    return [...byWatcher].flatMap(([{ session }, paths]) => {
      return Array.from(paths, (path) => ({ session: Number(session), path }));
    });
  });
}

/**
 * Picks the server whose tree is shown: the selected one if it is up, and otherwise one with the highest zxid,
 * preferably a leader.
 */
export function shownServer({ nodes }: Frame<ServerView>, selected?: NodeId): FrameNode<ServerView> | undefined {
  const up = nodes.filter(({ view }) => view !== undefined);
  const rank = ({ view }: FrameNode<ServerView>) => 2 * view!.zxid + Number(view!.role === "leader");
  return up.find(({ id }) => id === selected) ?? up.toSorted((a, b) => rank(b) - rank(a))[0];
}

/** Formats a zxid or a session id in hexadecimal, as ZooKeeper prints them. */
export function hex(number: number): string {
  return `0x${number.toString(16)}`;
}

/**
 * A _room_ is one document that clients of this node have open. It holds their sessions and awareness states, and
 * batches the messages that go to all of them.
 */

import { DocumentError, mergeUpdates } from "@quorate/crdt/document";
import { framesOf } from "@quorate/http";

import type { Granted } from "../gateway/access.ts";
import { awarenessMessage, MESSAGE, QUERY_AWARENESS, statelessMessage, SYNC, syncMessage } from "../wire/messages.ts";
import { NextRun, type Schedule } from "./next-run.ts";
import { AwarenessStates, readStates, removalOf } from "./awareness-states.ts";

/** The part of a session that its room uses. */
export interface RoomSession {
  /**
   * The address that starts each of the session's messages. It is empty for y-websocket. For Hocuspocus it is the
   * document's name, possibly followed by an id.
   */
  readonly address: string;
  /** The encoded address, ready to put in front of a message. */
  readonly prefix: Uint8Array;
  /** The client's id in awareness states, once it is known. */
  readonly client: number | undefined;
  /**
   * Whether the client is still waiting for the document. It gets no updates until then, because they must not arrive
   * before the content that they build on.
   */
  readonly isLoading: boolean;
  readonly permission: Granted;
  send(messages: readonly Uint8Array[]): void;
  /** Writes complete WebSocket frames. */
  write(frames: Uint8Array): void;
}

/** The source of an awareness state: a session on this node, or the name of another node. */
export type Owner = RoomSession | string;

/**
 * When a client reconnects, all clients of the document are asked to resend their awareness states. That is skipped if
 * this node has more sessions of the document than this, because every session would receive every state. Clients then
 * see each other again after their regular renewal, within 15 s.
 */
const RENEW_ALL_SESSIONS = 100;
/**
 * If a document has fewer users than this, every new connection is treated as a reconnect, so all users resend their
 * awareness states. The number is low because that traffic grows with the square of the number of users.
 */
const FEW_USERS = 20;
const RENEW_ALL_MS = 50;

/**
 * Edits are sent to a document's clients in batches, and a batch costs one socket write per client. The pause between
 * two batches is this time multiplied by the number of clients, which gives at most 50 writes a second. The pause never
 * exceeds `MAX_WRITE_MS`, though.
 */
const WRITE_MS = 20;
const MAX_WRITE_MS = 200;
/** An edit ends that pause after this long, so that with its wait for the log it is held back for at most 50 ms. */
const EDIT_MS = 30;
/**
 * The updates of a batch are merged into one, so that an editor renders once for each batch. A batch with more bytes
 * than this is sent as it is, because decoding and encoding a picture or a whole document would block the node.
 */
const MERGE_BYTES = 1 << 20;
/**
 * While a document with more users than this is being edited, awareness states go out only every `MANY_USERS_MS`. An
 * editor redraws all cursors for each such message, and nobody follows that many cursors closely.
 */
const MANY_USERS = 50;
const MANY_USERS_MS = 400;

export interface RoomOptions extends Schedule {
  readonly name: string;
  /** Number of nodes in the cluster. */
  readonly nodes: () => number;
}

export class Room {
  readonly name: string;
  readonly awareness: AwarenessStates<Owner> = new AwarenessStates();
  readonly sessions: Set<RoomSession> = new Set();
  private readonly options: RoomOptions;
  /** The updates that are queued for the next broadcast to all sessions. */
  private readonly updates: Uint8Array[] = [];
  /** The clients whose awareness state has changed since the last broadcast. */
  private readonly changed = new Set<number>();
  private wroteMs = -Infinity;
  /** When the last broadcast with awareness states went out. */
  private awarenessSentMs = -Infinity;
  private readonly write: NextRun;
  private cancelRenewAll: (() => void) | undefined;

  constructor(options: RoomOptions) {
    this.options = options;
    this.name = options.name;
    this.write = new NextRun(options, () => this.flush());
  }

  /**
   * Queues a stored update for all sessions. It is sent at the end of this event-loop turn, or after a pause if the
   * last write was recent.
   */
  sendUpdate(update: Uint8Array): void {
    this.updates.push(update);
    this.write.at(this.wroteMs + Math.min(this.pauseMs, EDIT_MS));
  }

  /**
   * Sends a stateless message at once to all sessions but the sender's. y-websocket clients are skipped, because their
   * protocol has no such messages.
   */
  announce(payload: string, sender?: RoomSession): void {
    const messages = [statelessMessage(payload)];
    for (const session of this.sessions) {
      if (session !== sender && session.address !== "") session.send(messages);
    }
  }

  /**
   * Queues these clients' awareness states for all sessions. The senders get them too, because clients rely on that
   * echo. Sending is delayed a little: a cursor usually moves because of an edit, and both can go out together once the
   * edit is stored.
   */
  queueAwareness(clients: readonly number[]): void {
    if (clients.length === 0) return;
    for (const client of clients) this.changed.add(client);
    this.write.at(this.options.clock.now() + this.pauseMs);
  }

  /**
   * Merges an awareness update from another node.
   *
   * A client that reconnects to that node under its old id may have a lower awareness clock than we remember, and we
   * then ignore its state. In that case this returns an update to send back, which makes that node ask the client for a
   * state with a higher clock.
   *
   * @throws MalformedInput
   */
  receive(update: Uint8Array, from: string, isFirst: boolean): Uint8Array | undefined {
    const states = readStates(update);
    const isReturn = isFirst && states.some(({ client }) => this.mayHaveReturned(client));
    const changed = this.awareness.apply(states, { owner: from, nowMs: this.options.clock.now() });
    this.queueAwareness(changed);
    this.renewRemoved(changed.filter((client) => !this.awareness.has(client)));
    if (isReturn) this.renewAll();
    const [first] = states;
    const ignored = isFirst && first && changed.length === 0 && this.awareness.get(first.client);
    return ignored ? removalOf(ignored) : undefined;
  }

  /**
   * Removes the awareness states that came from a connection or node that has gone. Returns the ids of the removed
   * clients.
   */
  leave(owner: Owner): readonly number[] {
    const gone = this.awareness.remove(owner, this.options.clock.now());
    this.queueAwareness(gone);
    this.renewRemoved(gone);
    return gone;
  }

  /**
   * Whether a newly connected client may have had this document open before. This node remembers past clients only
   * while it has the document open for someone, so it cannot be sure. If the document has few users, we therefore
   * assume yes.
   */
  mayHaveReturned(client: number): boolean {
    return this.awareness.knows(client) || this.awareness.count < FEW_USERS;
  }

  /**
   * Asks all clients to resend their awareness states with higher clocks. During a short disconnect, a client and the
   * others remove each other's states but remember the clocks. They would ignore states with those same clocks, and so
   * not see each other until the next renewal.
   */
  renewAll(): void {
    this.cancelRenewAll ??= this.options.clock.after(RENEW_ALL_MS, () => {
      this.cancelRenewAll = undefined;
      if (this.sessions.size > RENEW_ALL_SESSIONS) return;
      for (const session of this.sessions) this.renew(session);
    });
  }

  /** Makes one client resend its awareness state with a higher clock, by telling it that its state was removed. */
  renew(session: RoomSession): void {
    const state = session.client === undefined ? undefined : this.awareness.get(session.client);
    if (state === undefined) return;
    session.send([awarenessMessage(removalOf(state)), QUERY_AWARENESS]);
  }

  close(): void {
    this.cancelRenewAll?.();
    this.write.cancel();
  }

  /**
   * Asks clients to resend their awareness states if those were just removed although the clients are still connected.
   * That happens when a client reconnects before its old connection has closed.
   */
  private renewRemoved(removed: readonly number[]): void {
    if (removed.length === 0) return;
    const clients = new Set<number | undefined>(removed);
    for (const session of this.sessions) if (clients.has(session.client)) this.renew(session);
  }

  private get pauseMs(): number {
    const { sessions, awareness, options } = this;
    // Estimate the document's clients in the whole cluster. Without awareness states, assume that they are spread
    // evenly over the nodes.
    const others = awareness.count > 0 ? awareness.count : sessions.size * options.nodes();
    return Math.min(MAX_WRITE_MS, WRITE_MS * Math.max(sessions.size, others));
  }

  private flush(): void {
    this.wroteMs = this.options.clock.now();
    const { changed } = this;
    const messages = merged(this.updates.splice(0)).map((each) => syncMessage(SYNC.update, each));
    const mayWait =
      messages.length > 0 && this.awareness.count > MANY_USERS && this.wroteMs < this.awarenessSentMs + MANY_USERS_MS;
    if (changed.size > 0 && !mayWait) {
      this.awarenessSentMs = this.wroteMs;
      messages.push(awarenessMessage(this.awareness.encode([...changed])));
      changed.clear();
    } else if (changed.size > 0) this.write.at(this.wroteMs + this.pauseMs);
    /** The encoded frames by address. Sessions with the same address share the same bytes. */
    const frames = new Map<string, Uint8Array>();
    for (const session of this.sessions) {
      if (session.isLoading) {
        session.send(messages.filter(([type]) => type !== MESSAGE.sync));
        continue;
      }
      const { address, prefix } = session;
      let own = frames.get(address);
      if (own === undefined) frames.set(address, (own = framesOf(messages, prefix)));
      session.write(own);
    }
  }
}

function merged(updates: readonly Uint8Array[]): readonly Uint8Array[] {
  const bytes = updates.reduce((sum, { length }) => sum + length, 0);
  if (updates.length < 2 || bytes > MERGE_BYTES) return updates;
  try {
    return [mergeUpdates(updates)];
  } catch (error) {
    // Updates that are valid one by one can exceed a limit of the decoder together. Clients still need them.
    if (error instanceof DocumentError) return updates;
    throw error;
  }
}

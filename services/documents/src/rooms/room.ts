/** A document that clients of this node have open: their connections, and their awareness states. */

import { framesOf } from "@quorate/http";

import { awarenessMessage, MESSAGE, QUERY_AWARENESS, statelessMessage } from "../wire/messages.ts";
import { NextRun, type Schedule } from "./next-run.ts";
import { Presence, readStates, removalOf } from "./presence.ts";

/** A session, as its room uses it. */
export interface Member {
  /** Empty for y-websocket; the document's name, and more, for hocuspocus. */
  readonly address: string;
  /** The address as the beginning of a message. */
  readonly prefix: Uint8Array;
  /** Id of the client in awareness states. */
  readonly client: number | undefined;
  /** Whether it waits for the document: an update must not arrive before the earlier ones in that. */
  readonly isLoading: boolean;
  send(messages: readonly Uint8Array[]): void;
  /** Writes complete WebSocket frames. */
  write(frames: Uint8Array): void;
}

/** The name of another node, or a connection of this one. */
export type Owner = Member | string;

/**
 * Maximum number of clients that repeat their states after one has returned: each gets the answers of all. In a larger
 * document they see each other after the next renewal, within 15 s.
 */
const REPEATING = 100;
/** Up to this number of users, each new connection counts as a return. The traffic of one grows with their square. */
const FEW_USERS = 20;
const REFRESH_MS = 50;

/**
 * Time between two writes to the clients of a document, for each of them: the cost of an edit grows with their number,
 * and one write takes all edits since the last. Up to the maximum, a document causes at most 50 writes a second.
 */
const WRITE_MS = 20;
const MAX_WRITE_MS = 200;

export interface RoomOptions extends Schedule {
  readonly name: string;
  /** Number of nodes in the cluster. */
  readonly nodes: () => number;
}

export class Room {
  readonly name: string;
  readonly presence: Presence<Owner> = new Presence();
  readonly sessions: Set<Member> = new Set();
  private readonly options: RoomOptions;
  /** Messages since the last write, for all connections. */
  private readonly messages: Uint8Array[] = [];
  /** Clients with a new state since then. */
  private readonly changed = new Set<number>();
  private wroteMs = -Infinity;
  private readonly write: NextRun;
  private cancelRefresh: (() => void) | undefined;

  constructor(options: RoomOptions) {
    this.options = options;
    this.name = options.name;
    this.write = new NextRun(options, () => this.flush());
  }

  /** Sends a message to all connections at the end of this turn, or after a pause if the last write was recent. */
  broadcast(message: Uint8Array): void {
    this.messages.push(message);
    this.write.at(this.wroteMs + this.pauseMs);
  }

  /** Sends a stateless message at once. y-websocket does not have them. */
  announce(payload: string, sender?: Member): void {
    const messages = [statelessMessage(payload)];
    for (const session of this.sessions) {
      if (session !== sender && session.address !== "") session.send(messages);
    }
  }

  /**
   * Sends the states of clients to all connections, their own included: clients count on an answer. A cursor usually
   * moves with an edit, which takes a moment to be stored: both are sent with one write.
   */
  show(clients: readonly number[]): void {
    if (clients.length === 0) return;
    for (const client of clients) this.changed.add(client);
    this.write.at(this.options.clock.now() + this.pauseMs);
  }

  /**
   * Merges an awareness update from another node.
   *
   * @throws MalformedInput
   */
  receive(update: Uint8Array, from: string, isFirst: boolean): void {
    const states = readStates(update);
    const isReturn = isFirst && states.some(({ client }) => this.mayHaveReturned(client));
    const changed = this.presence.apply(states, { owner: from, nowMs: this.options.clock.now() });
    this.show(changed);
    this.recall(changed.filter((client) => !this.presence.has(client)));
    if (isReturn) this.refresh();
  }

  /** Removes the states of a connection or a node that has gone. Returns the clients. */
  leave(owner: Owner): readonly number[] {
    const gone = this.presence.remove(owner, this.options.clock.now());
    this.show(gone);
    this.recall(gone);
    return gone;
  }

  /** For a new connection. A node cannot tell a client that returns from a new one if it had no client of the document. */
  mayHaveReturned(client: number): boolean {
    return this.presence.knows(client) || this.presence.count < FEW_USERS;
  }

  /**
   * Lets the clients repeat their states with higher clocks. After a short absence a client has removed the states of
   * the others, and they have removed its state. All would ignore the same states until the next renewal.
   */
  refresh(): void {
    this.cancelRefresh ??= this.options.clock.after(REFRESH_MS, () => {
      this.cancelRefresh = undefined;
      if (this.sessions.size > REPEATING) return;
      for (const session of this.sessions) this.renew(session);
    });
  }

  /** Lets one client repeat its state with a higher clock. */
  renew(session: Member): void {
    const state = session.client === undefined ? undefined : this.presence.get(session.client);
    if (state === undefined) return;
    session.send([awarenessMessage(removalOf(state)), QUERY_AWARENESS]);
  }

  close(): void {
    this.cancelRefresh?.();
    this.write.cancel();
  }

  /** Lets removed clients repeat their states if they are connected: the end of an earlier connection has removed them. */
  private recall(removed: readonly number[]): void {
    if (removed.length === 0) return;
    const clients = new Set<number | undefined>(removed);
    for (const session of this.sessions) if (clients.has(session.client)) this.renew(session);
  }

  private get pauseMs(): number {
    const { sessions, presence, options } = this;
    // Clients without awareness states are spread evenly over the nodes, probably.
    const others = presence.count > 0 ? presence.count : sessions.size * options.nodes();
    return Math.min(MAX_WRITE_MS, WRITE_MS * Math.max(sessions.size, others));
  }

  private flush(): void {
    this.wroteMs = this.options.clock.now();
    const { changed } = this;
    const messages = this.messages.splice(0);
    if (changed.size > 0) messages.push(awarenessMessage(this.presence.encode([...changed])));
    changed.clear();
    /** Clients with the same address get the same bytes. */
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

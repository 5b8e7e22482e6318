/**
 * All rooms of this node, one for each document that its clients have open. It also exchanges awareness states and
 * stateless messages with the other nodes' rooms.
 */

import { ValueLost } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import type { Granted } from "../gateway/access.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { CLOSE } from "../wire/channel.ts";
import type { PeerMessage, PeerVocabulary } from "./peer-link.ts";
import { Room, type RoomOptions } from "./room.ts";
import { Session } from "./session.ts";

/** How long to wait before trying again to send a document that is damaged on disk. It is usually repaired by then. */
const RESEND_MS = 500;

export interface RoomsOptions extends Omit<RoomOptions, "name"> {
  /** Sends a message to some nodes; by default to all others. */
  readonly tell: (message: PeerMessage, to?: readonly NodeId[]) => void;
  readonly documents: Pick<DocumentStore, "isDeleted">;
  /** Called when another node reports the documents that its clients have open. */
  readonly onOpenElsewhere?: (names: readonly string[]) => void;
}

export class Rooms {
  private readonly options: RoomsOptions;
  private readonly rooms = new Map<string, Room>();
  /**
   * The rooms (open documents) whose clients are about to get the whole document from `resend`. These clients get no
   * single updates meanwhile, because the whole document will include them.
   */
  private readonly outdated = new Set<Room>();

  constructor(options: RoomsOptions) {
    this.options = options;
  }

  get size(): number {
    return this.rooms.size;
  }

  isOpen(name: string): boolean {
    return this.rooms.has(name);
  }

  /** Returns the permission of each session that has a document open on this node. */
  permissionsIn(name: string): readonly Granted[] {
    return Array.from(this.rooms.get(name)?.sessions ?? [], ({ permission }) => permission);
  }

  /** Returns the names of the documents that this node's clients have open. */
  names(): readonly string[] {
    return [...this.rooms.keys()];
  }

  /** Disconnects a document's clients because it was unloaded. They reconnect, which loads it again. */
  disconnect(name: string): void {
    for (const session of this.rooms.get(name)?.sessions ?? []) {
      if (session instanceof Session) session.socket.close(CLOSE.tryLater, "the document was unloaded");
    }
  }

  /** Returns a document's room, and creates it if needed. The room stays open until its last session has left. */
  open(name: string): Room {
    const known = this.rooms.get(name);
    if (known !== undefined) return known;
    const room = new Room({ ...this.options, name });
    this.rooms.set(name, room);
    this.options.tell({ type: "ask", document: name });
    return room;
  }

  leave(session: Session): void {
    const { room } = session;
    if (!room.sessions.delete(session)) return;
    const gone = room.leave(session);
    if (gone.length > 0) this.tell(room, gone, false);
    if (room.sessions.size > 0) return;
    room.close();
    this.rooms.delete(room.name);
  }

  /** Sends states of this node's clients to the other nodes. */
  tell(room: Room, clients: readonly number[], isFirst: boolean, to?: readonly NodeId[]): void {
    const update = room.awareness.encode(clients);
    this.options.tell({ type: "states", document: room.name, update, isFirst }, to);
  }

  /** Sends a stateless message to the clients of a document on all nodes, except its sender. */
  announce(document: string, payload: string, sender?: Session): void {
    this.rooms.get(document)?.announce(payload, sender);
    this.options.tell({ type: "stateless", document, payload });
  }

  onUpdate(name: string, update: Uint8Array): void {
    const room = this.rooms.get(name);
    if (room === undefined || this.outdated.has(room)) return;
    this.deliver(room, update);
  }

  /**
   * Sends every room its whole document. It is called after a snapshot has replaced the state, because clients may lack
   * edits that the snapshot contains.
   */
  resend(read: (name: string) => Uint8Array, onError: (error: unknown) => void): void {
    const { outdated } = this;
    for (const room of this.rooms.values()) outdated.add(room);
    const resendOne = (): void => {
      const [room] = outdated;
      if (room === undefined) return;
      outdated.delete(room);
      // Handle one document per event-loop turn, because each has to be loaded and encoded in full.
      this.options.clock.soon(resendOne);
      try {
        if (room.sessions.size > 0) this.deliver(room, read(room.name));
      } catch (error) {
        if (!(error instanceof ValueLost)) return onError(error);
        // The document is damaged or missing on this node's disk. Try again after its repair, because its readers must
        // not miss the edits from the snapshot.
        this.options.clock.after(RESEND_MS, () => {
          outdated.add(room);
          resendOne();
        });
      }
    };
    this.options.clock.soon(resendOne);
  }

  /**
   * Handles a message from another node's rooms, or the news that a node is unreachable.
   * @throws MalformedInput
   */
  onPeer(output: PeerVocabulary["Output"]): void {
    if (output.type === "gone") {
      for (const room of this.rooms.values()) room.leave(output.node);
      return;
    }
    const { from, message } = output;
    if (message.type === "inquiry" || message.type === "answer") return;
    if (message.type === "open") return this.options.onOpenElsewhere?.(message.documents);
    const room = this.rooms.get(message.document);
    if (room === undefined) return;
    if (message.type === "ask") {
      const { awareness } = room;
      // Answer only with the states of this node's own clients. For a state that came from another node, the owner is a
      // string: that node's name.
      const own = awareness.present().filter((each) => typeof awareness.ownerOf(each) !== "string");
      if (own.length > 0) this.tell(room, own, false, [from]);
    } else if (message.type === "stateless") room.announce(message.payload);
    else {
      const update = room.receive(message.update, from, message.isFirst);
      if (update === undefined) return;
      this.options.tell({ type: "states", document: room.name, update, isFirst: false }, [from]);
    }
  }

  /** Removes clients that were silent for too long. */
  expire(): void {
    for (const room of this.rooms.values()) room.queueAwareness(room.awareness.expire(this.options.clock.now()));
  }

  close(): void {
    for (const room of this.rooms.values()) room.close();
  }

  /**
   * Passes an update on to a room's clients. If the document is deleted, that update has emptied it, and is the last
   * that they get.
   */
  private deliver(room: Room, update: Uint8Array): void {
    if (!this.options.documents.isDeleted(room.name)) return room.sendUpdate(update);
    for (const session of room.sessions) if (session instanceof Session) session.onDeleted(update);
  }
}

/** A client's copy of a document: the messages of its provider, whichever protocol carries them. */

import type { ClientSocket } from "@quorate/http/websocket";
import { type Doc, DocumentError } from "@quorate/crdt/document";
import { bytes, MalformedInput, type Reader, uint } from "@quorate/kernel";

import type { Granted } from "../gateway/access.ts";
import { CLOSE } from "../wire/close-codes.ts";
import {
  awarenessMessage,
  isEmptyUpdate,
  MESSAGE,
  QUERY_AWARENESS,
  SYNC,
  syncMessage,
  syncStatus,
} from "../wire/messages.ts";
import { Acknowledgements } from "./acknowledgements.ts";
import type { EditOutcome, Editing } from "./editing.ts";
import { readStates } from "./presence.ts";
import type { Room } from "./room.ts";

export interface SessionOptions {
  readonly room: Room;
  readonly socket: ClientSocket;
  /** Empty for y-websocket; the document's name, and more, for hocuspocus. */
  readonly address: string;
  /** The address as the beginning of a message. */
  readonly prefix: Uint8Array;
  readonly editing: Editing;
  readonly permission: Granted;
  /** Version of the editor's schema; 0 if the client states none. */
  readonly schema: number;
  readonly now: () => number;
  /** The client has shown a state for the first time, or changed it. */
  readonly onShown: (clients: readonly number[], isFirst: boolean) => void;
  /** The client has asked for this part of the document. */
  readonly onAsked: (bytes: number) => void;
  /** The client has sent what can never be stored, and must not go on as if it were. */
  readonly onInvalid: (reason: string) => void;
}

/** Edits of a connection that are stored at the same time; more wait in the socket. */
const STORING = 64;
/** A longer update may be the copy in a browser's storage, which a page sends each time it is opened. */
const TYPED_BYTES = 256;
/** Of a state vector: more than 400,000 clients have then written into the document. */
const VECTOR_BYTES = 4 << 20;
/** Delay before a client is disconnected because the storage is full: it connects again at once. */
const FULL_MS = 3000;

export class Session {
  readonly room: Room;
  readonly socket: ClientSocket;
  readonly address: string;
  readonly prefix: Uint8Array;
  /** Id of the client in awareness states. */
  client: number | undefined;
  /** A client may renew its token. */
  permission: Granted;
  private readonly options: SessionOptions;
  private readonly acknowledgements = new Acknowledgements();
  private hasEdited = false;
  private storing = 0;

  constructor(options: SessionOptions) {
    this.options = options;
    this.room = options.room;
    this.socket = options.socket;
    this.address = options.address;
    this.prefix = options.prefix;
    this.permission = options.permission;
  }

  /** Whether the client expects an acknowledgement of stored edits. */
  private get isAcknowledged(): boolean {
    return this.prefix.length > 0;
  }

  private get doc(): Doc {
    return this.options.editing.read(this.room.name);
  }

  send(messages: readonly Uint8Array[]): void {
    this.socket.send(messages, this.prefix);
  }

  /**
   * Sends what the client needs to begin: a question for its edits, and the states of the others.
   *
   * @param isLate - The client does not ask for the document, since its question was refused.
   */
  begin(isLate: boolean): void {
    const { presence } = this.room;
    const present = presence.present();
    const messages: Uint8Array[] = [];
    // Others are asked with the answer to their own question.
    if (isLate || !this.isAcknowledged) {
      messages.push(this.ask());
    }
    if (isLate) messages.push(syncMessage(SYNC.step2, this.doc.encode()), QUERY_AWARENESS);
    if (present.length > 0) messages.push(awarenessMessage(presence.encode(present)));
    if (messages.length > 0) this.send(messages);
  }

  /** Sends a message without content: clients close a connection on which they receive nothing for 30 s. */
  keepAlive(): void {
    this.send([awarenessMessage(this.room.presence.encode([]))]);
  }

  /** Handles a message, from its type on. */
  receive(reader: Reader): void {
    try {
      this.handle(reader);
    } catch (error) {
      if (!isInvalid(error)) throw error;
      this.options.onInvalid(error.message);
    }
  }

  private handle(reader: Reader): void {
    const type = uint.read(reader);
    if (type === MESSAGE.sync) this.onSync(uint.read(reader), bytes.read(reader));
    else if (type === MESSAGE.awareness) this.onAwareness(bytes.read(reader));
    else if (type === MESSAGE.queryAwareness) {
      const { presence } = this.room;
      this.send([awarenessMessage(presence.encode(presence.present()))]);
    }
    // Other messages are for extensions of a server, which this one does not have.
  }

  private onSync(type: number, payload: Uint8Array): void {
    if (type === SYNC.step1) {
      if (payload.length > VECTOR_BYTES) throw new MalformedInput("the state vector is too long");
      const missing = this.doc.encode(payload);
      this.options.onAsked(missing.length);
      const answer = [syncMessage(SYNC.step2, missing)];
      // A hocuspocus client that asks again waits for a question, too.
      if (this.isAcknowledged) answer.push(this.ask());
      return this.send(answer);
    }
    if (type > SYNC.update) throw new MalformedInput(`unknown sync message ${type}`);
    if (type === SYNC.step2) this.acknowledgements.onAnswered();
    if (!this.isNew(type, payload)) return this.acknowledge();
    if (!this.permission.canWrite) return this.refuse("this token allows only reading");
    this.store(payload, type === SYNC.update);
  }

  /** Returns sync step 1, which must be sent. */
  private ask(): Uint8Array {
    this.acknowledgements.onAsked();
    return syncMessage(SYNC.step1, this.doc.stateVector());
  }

  /** Whether an update may have something that the document lacks. */
  private isNew(type: number, update: Uint8Array): boolean {
    if (isEmptyUpdate(update)) return false;
    const isTyped = type === SYNC.update && update.length <= TYPED_BYTES;
    // The answer to step 1 repeats all deletions, most of which are known.
    const { room, permission, options } = this;
    return (isTyped && permission.canWrite) || !options.editing.includes(room.name, update);
  }

  private store(update: Uint8Array, isUpdate: boolean): void {
    const { editing, schema } = this.options;
    const isFirst = !this.hasEdited;
    this.hasEdited = true;
    if (++this.storing === STORING) this.socket.hold();
    editing.store({ name: this.room.name, schema, isFirst, update }, (outcome) => {
      if (this.storing-- === STORING) this.socket.release();
      // The answer to step 1 is complete: the client lacks what is still missing, too.
      if (outcome.type === "stored" && !isUpdate) this.acknowledge();
      else this.onStored(outcome);
    });
  }

  private onStored(outcome: EditOutcome): void {
    if (outcome.type !== "stored" && outcome.type !== "refused") this.acknowledgements.stop();
    switch (outcome.type) {
      case "stored":
        // The client has edits that this node lacks: it may have shared them with another tab only.
        if (outcome.isWaiting) this.send([this.ask()]);
        return this.acknowledge();
      case "refused":
        return this.refuse(outcome.reason);
      case "full":
        // The client connects again until there is room.
        return this.socket.closeLater(FULL_MS, CLOSE.tryLater, "the storage is full");
      case "invalid":
        return this.options.onInvalid(outcome.reason);
      case "unknown":
        // The client connects again and sends what is missing.
        return this.socket.close(CLOSE.tryLater, outcome.reason);
    }
  }

  private acknowledge(): void {
    if (!this.isAcknowledged) return;
    this.acknowledgements.onStored();
    let due = this.acknowledgements.take(this.storing);
    while (due-- > 0 && this.socket.isOpen) this.send([syncStatus(true)]);
  }

  /** Tells the client that its edit was not taken. Clients of y-websocket have no message for that. */
  private refuse(reason: string): void {
    this.acknowledgements.onRefused();
    if (this.isAcknowledged) this.send([syncStatus(false)]);
    else this.socket.close(CLOSE.forbidden, reason);
  }

  private onAwareness(update: Uint8Array): void {
    const { room, options } = this;
    const states = readStates(update);
    const [first] = states;
    // A client begins with its own state; later it also repeats those of others.
    const isFirst = this.client === undefined && states.length === 1;
    const isReturn = isFirst && room.mayHaveReturned(first!.client);
    if (isFirst) this.client = first!.client;
    const own = this.client === undefined ? {} : { own: this.client };
    const merging = { owner: this, ...own, nowMs: options.now() };
    const changed = room.presence.apply(states, merging);
    room.show(changed);
    // An ignored state also tells the other nodes that the client has returned.
    const shown = isFirst && changed.length === 0 ? [first!.client] : changed;
    if (shown.length > 0) options.onShown(shown, isFirst);
    if (isReturn) room.refresh();
    // Other clients ignore states with the clock 0.
    if (isFirst && first!.clock === 0) room.renew(this);
  }
}

/** Whether an error was caused by invalid input. */
export function isInvalid(error: unknown): error is MalformedInput | DocumentError {
  return error instanceof MalformedInput || error instanceof DocumentError;
}

/**
 * A client's copy of a document: the messages of its provider, whichever protocol carries them.
 *
 * The updates of a writer keep their order in both directions. Yjs applies the deletions of an early update at once, and
 * then deletes format marks that the missing one needs. So a client gets no update before the document. And its own
 * updates count only after its answer to sync step 1, which has those that an earlier connection has lost.
 */

import { type Doc, DocumentError } from "@quorate/crdt/document";
import { bytes, MalformedInput, type Reader, text, uint } from "@quorate/kernel";
import type { Clock } from "@quorate/service";

import type { Granted } from "../gateway/access.ts";
import { type Channel, CLOSE } from "../wire/channel.ts";
import {
  authMessage,
  awarenessMessage,
  isEmptyUpdate,
  MESSAGE,
  PERMISSION_DENIED,
  QUERY_AWARENESS,
  SYNC,
  syncMessage,
  syncStatus,
} from "../wire/messages.ts";
import { Acknowledgements } from "./acknowledgements.ts";
import type { Editing, Unrefused } from "./editing.ts";
import { readStates } from "./presence.ts";
import type { Member, Room } from "./room.ts";
import { SessionEdits } from "./session-edits.ts";

export interface SessionOptions extends Pick<Member, "address" | "prefix"> {
  readonly room: Room;
  readonly socket: Channel;
  readonly editing: Editing;
  readonly permission: Granted;
  /** Version of the editor's schema; 0 if the client states none. */
  readonly schema: number;
  readonly clock: Clock;
  /** The client has shown a state for the first time, or changed it. */
  readonly onShown: (clients: readonly number[], isFirst: boolean) => void;
  /** The client has asked for this part of the document. */
  readonly onAsked: (bytes: number) => void;
  readonly onStateless: (payload: string) => void;
  /** The client has sent what can never be stored, and must not go on as if it were. */
  readonly onInvalid: (reason: string) => void;
}

const READ_ONLY = "this token allows only reading";
/** A longer update may be the copy in a browser's storage, which a page sends each time it is opened. */
const TYPED_BYTES = 256;
/** Of a state vector: more than 400,000 clients have then written into the document. */
const VECTOR_BYTES = 4 << 20;
/** Delay before a client is disconnected because the storage is full: it connects again at once. */
const FULL_MS = 3000;

export class Session implements Member {
  readonly room: Room;
  readonly socket: Channel;
  readonly address: string;
  readonly prefix: Uint8Array;
  client: number | undefined;
  isLoading = true;
  /** A client may renew its token. */
  permission: Granted;
  private readonly options: SessionOptions;
  private readonly acknowledgements = new Acknowledgements();
  private readonly edits: SessionEdits;
  /** Whether the client may have edits that are not stored, and that its answer to sync step 1 will contain. */
  private awaitsAnswer: boolean;
  private hasAnswered = false;
  /** Whether an edit was refused since the last answer, because the client could only read. */
  private hasGap = false;
  private hasEdited = false;
  private hasEnded = false;

  constructor(options: SessionOptions) {
    this.options = options;
    this.room = options.room;
    this.socket = options.socket;
    this.address = options.address;
    this.prefix = options.prefix;
    this.permission = options.permission;
    this.edits = new SessionEdits(options.editing, options.socket);
    this.awaitsAnswer = this.isAcknowledged;
  }

  /** Whether the client expects an acknowledgement of stored edits. */
  private get isAcknowledged(): boolean {
    return this.prefix.length > 0;
  }

  private get doc(): Doc {
    return this.options.editing.read(this.room.name);
  }

  send(messages: readonly Uint8Array[]): void {
    if (this.checkToken()) this.socket.send(messages, this.prefix);
  }

  write(frames: Uint8Array): void {
    if (this.checkToken()) this.socket.write(frames);
  }

  /** Closes the connection if the token has expired. Returns whether it is valid. */
  checkToken(): boolean {
    const { untilMs } = this.permission;
    if (untilMs === Infinity || this.options.clock.wallMs() < untilMs) return true;
    // A hocuspocus client connects again with a new token; that of a y-websocket client is part of its address.
    this.socket.close(
      this.isAcknowledged ? CLOSE.tryLater : CLOSE.unauthorized,
      "the token has expired",
    );
    return false;
  }

  /** Ignores further messages and outcomes: a later session on the same connection would count their answers. */
  end(): void {
    this.hasEnded = true;
    this.edits.dropParts();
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
    this.isLoading = !isLate;
    if (present.length > 0) messages.push(awarenessMessage(presence.encode(present)));
    if (messages.length > 0) this.send(messages);
  }

  /** Sends a message without content: clients close a connection on which they receive nothing for 30 s. */
  keepAlive(): void {
    this.send([awarenessMessage(this.room.presence.encode([]))]);
  }

  /** Handles a message, from its type on. */
  receive(reader: Reader): void {
    if (this.hasEnded || !this.checkToken()) return;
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
    else if (type === MESSAGE.stateless) this.options.onStateless(text.read(reader));
    else if (type === MESSAGE.queryAwareness) {
      const { presence } = this.room;
      this.send([awarenessMessage(presence.encode(presence.present()))]);
    }
    // Other messages are for extensions of a server, which this one does not have.
  }

  private onSync(type: number, payload: Uint8Array): void {
    if (type === SYNC.step1) return this.onQuestion(payload);
    if (type === SYNC.part) return this.onPart(payload);
    if (type > SYNC.update) throw new MalformedInput(`unknown sync message ${type}`);
    // A program that speaks the protocol of y-websocket may write without asking for the document.
    if (!this.isAcknowledged) this.isLoading = false;
    const update = this.edits.complete(payload);
    if (type === SYNC.step2) {
      this.acknowledgements.onAnswered();
      this.hasAnswered = true;
      this.awaitsAnswer = this.hasGap = false;
    } else if (this.hasGap && this.permission.canWrite && !this.awaitsAnswer) {
      this.awaitsAnswer = true;
      this.send([this.ask()]);
    }
    if (this.awaitsAnswer) return this.skip();
    if (!this.isNew(type, update)) return this.acknowledge();
    if (!this.permission.canWrite) return this.refuse(update, READ_ONLY);
    this.store(update, type === SYNC.update);
  }

  private onQuestion(stateVector: Uint8Array): void {
    if (stateVector.length > VECTOR_BYTES) throw new MalformedInput("the state vector is too long");
    const missing = this.doc.encode(stateVector);
    this.options.onAsked(missing.length);
    const answer = [syncMessage(SYNC.step2, missing)];
    // A hocuspocus client that asks again waits for a question, too.
    if (this.isAcknowledged) answer.push(this.ask());
    this.send(answer);
    this.isLoading = false;
    // An empty copy has no earlier edits.
    if (!this.hasAnswered && stateVector[0] !== 0) this.awaitsAnswer = true;
  }

  /** Ignores an update that the answer will contain. It is acknowledged with that. */
  private skip(): void {
    this.acknowledgements.onStored();
  }

  private onPart(part: Uint8Array): void {
    if (!this.permission.canWrite) return this.options.onInvalid(READ_ONLY);
    if (part.length === 0) throw new MalformedInput("an empty part of an update");
    const refusal = this.edits.addPart(part);
    if (refusal !== undefined) this.onStored(refusal);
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
    const { schema } = this.options;
    const isFirst = !this.hasEdited;
    this.hasEdited = true;
    const { author } = this.permission;
    this.edits.store({ name: this.room.name, schema, isFirst, update, author }, (outcome) => {
      if (this.hasEnded) return;
      // The answer to step 1 is complete: the client lacks what is still missing, too.
      if (outcome.type === "stored" && !isUpdate) this.acknowledge();
      else if (outcome.type === "refused") this.refuse(update, outcome.reason);
      else this.onStored(outcome);
    });
  }

  private onStored(outcome: Unrefused): void {
    if (outcome.type !== "stored") this.end();
    switch (outcome.type) {
      case "stored":
        // The client has edits that this node lacks: it may have shared them with another tab only.
        if (outcome.isWaiting) this.send([this.ask()]);
        return this.acknowledge();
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
    if (this.awaitsAnswer) return;
    let due = this.acknowledgements.take(this.edits.storing);
    while (due-- > 0 && this.socket.isOpen) this.send([syncStatus(true)]);
  }

  /**
   * Tells the client that its update was not taken. A client that only shows the document must read on, although it sends
   * updates: Yjs deletes format marks, and editors put a paragraph into an empty document.
   */
  private refuse(update: Uint8Array, reason: string): void {
    const effect = this.options.editing.effectOf(this.room.name, update);
    if (effect === "none") return this.acknowledge();
    const { canWrite } = this.permission;
    this.hasGap ||= !canWrite;
    this.acknowledgements.onRefused();
    if (this.isAcknowledged) this.send([syncStatus(false)]);
    // Only this is an event for the application, which must not let its user edit on.
    else if (canWrite && effect === "content") this.socket.close(CLOSE.forbidden, reason);
    else this.send([authMessage(PERMISSION_DENIED, reason)]);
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
    const merging = { owner: this, ...own, nowMs: options.clock.now() };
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

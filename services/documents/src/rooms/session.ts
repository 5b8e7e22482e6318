/**
 * One client's session with one document. It handles the messages of a y-websocket or Hocuspocus provider.
 *
 * Both use the sync protocol of y-protocols: each side sends its state vector in a SyncStep1, and the other side
 * replies with a SyncStep2 that contains everything the sender lacks. After that, edits travel as single updates.
 *
 * A writer's updates must stay in order in both directions. If an update arrives early, Yjs applies its deletions at
 * once, and then deletes format marks that the missing update needs. So a client gets no update before it has the
 * document. Likewise, its own updates are accepted only after its SyncStep2, which contains any that an earlier
 * connection lost.
 */

import { type Doc, DocumentError, encodeCached } from "@quorate/crdt/document";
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
import { type Editing, STORAGE_FULL, type StoreOutcome } from "./editing.ts";
import { readStates } from "./awareness-states.ts";
import type { RoomSession, Room } from "./room.ts";
import { SessionEdits } from "./session-edits.ts";

export interface SessionOptions extends Pick<RoomSession, "address" | "prefix"> {
  readonly room: Room;
  readonly socket: Channel;
  readonly editing: Editing;
  readonly permission: Granted;
  /** The version of the editor's schema, or 0 if the client declares none. */
  readonly schema: number;
  readonly clock: Clock;
  /**
   * Called when this connection has set or changed awareness states, so that other nodes can be told. `isFirst` is true
   * for the client's first state.
   */
  readonly onAwarenessChanged: (clients: readonly number[], isFirst: boolean) => void;
  /** Called with the size of each SyncStep2 for the client, so that encoding it counts towards the rate limit. */
  readonly onSyncStep2Sent: (bytes: number) => void;
  readonly onStateless: (payload: string) => void;
  /** Called when the time has come to ask the `authenticate` hook again. The handler suspends the session. */
  readonly onRecheck: () => void;
  /**
   * Called when the client has sent an edit that can never be stored. The handler must stop the client from carrying on
   * as if the edit had been stored.
   */
  readonly onInvalid: (reason: string) => void;
  /**
   * Called when the document has been deleted, with an update that empties the client's replica. The handler ends the
   * session.
   */
  readonly onDeleted: (erasure: Uint8Array) => void;
}

/** What a session holds back while its client's access is being checked again. */
interface Suspension {
  /** The writes to the client, in order. They are dropped if the client is refused. */
  readonly writes: (() => void)[];
  /** The edits that were on their way when the document was revoked. They are stored if the client may still write. */
  readonly refused: { readonly update: Uint8Array; readonly isUpdate: boolean }[];
}

const READ_ONLY = "this token allows only reading";
/**
 * An update up to this size is assumed to be newly typed. A longer update is first compared with the document, and
 * often contains nothing new. That is because a web page sends its locally saved copy each time it opens.
 */
const TYPED_BYTES = 256;
/** Maximum size of a state vector. To exceed it, more than 400,000 clients must have written to the document. */
const VECTOR_BYTES = 4 << 20;
/**
 * How long to wait before disconnecting a client because the storage is full. Without this delay, the client would
 * reconnect at once.
 */
const FULL_MS = 3000;

export class Session implements RoomSession {
  readonly room: Room;
  readonly socket: Channel;
  readonly address: string;
  readonly prefix: Uint8Array;
  client: number | undefined;
  isLoading = true;
  /** What the client may do. It is replaced when the client renews its token. */
  permission: Granted;
  readonly onDeleted: SessionOptions["onDeleted"];
  private readonly options: SessionOptions;
  private readonly acknowledgements = new Acknowledgements();
  private readonly edits: SessionEdits;
  /** Whether we wait for the client's next SyncStep2, because it may contain edits that the cluster has not stored. */
  private awaitsSyncStep2: boolean;
  private hasSyncStep2 = false;
  /** Whether an edit was refused for lack of write access since the client's last SyncStep2. */
  private hasGap = false;
  private hasEdited = false;
  private hasEnded = false;
  /** It is set while the client's access is being checked again. */
  private suspension: Suspension | undefined;

  constructor(options: SessionOptions) {
    this.options = options;
    this.room = options.room;
    this.socket = options.socket;
    this.address = options.address;
    this.prefix = options.prefix;
    this.permission = options.permission;
    this.onDeleted = options.onDeleted;
    this.edits = new SessionEdits(options.editing, options.socket);
    this.awaitsSyncStep2 = this.isAcknowledged;
  }

  /**
   * Whether the client expects stored edits to be acknowledged. Hocuspocus clients do, and y-websocket clients do not.
   */
  private get isAcknowledged(): boolean {
    return this.prefix.length > 0;
  }

  private get doc(): Doc {
    return this.options.editing.read(this.room.name);
  }

  send(messages: readonly Uint8Array[]): void {
    if (!this.checkToken()) return;
    if (this.suspension) this.suspension.writes.push(() => this.socket.send(messages, this.prefix));
    else this.socket.send(messages, this.prefix);
  }

  write(frames: Uint8Array): void {
    if (!this.checkToken()) return;
    if (this.suspension) this.suspension.writes.push(() => this.socket.write(frames));
    else this.socket.write(frames);
  }

  /**
   * Closes the connection if the token has expired, and returns whether it is valid. If the `authenticate` hook is due
   * to be asked again, this also suspends the session.
   */
  checkToken(): boolean {
    const { untilMs, recheckMs = Infinity } = this.permission;
    if (untilMs === Infinity && recheckMs === Infinity) return true;
    const nowMs = this.options.clock.wallMs();
    if (nowMs < untilMs) {
      if (nowMs >= recheckMs && !this.suspension && !this.hasEnded) this.options.onRecheck();
      return true;
    }
    // Choose the close code by the kind of client. A Hocuspocus client can reconnect with a new token. A y-websocket
    // client would reuse the expired token in its URL, so it must not retry.
    this.socket.close(this.isAcknowledged ? CLOSE.tryLater : CLOSE.unauthorized, "the token has expired");
    return false;
  }

  /** Holds back all messages to the client until {@link resume}. The caller holds back those from the client. */
  suspend(): void {
    this.suspension ??= { writes: [], refused: [] };
  }

  /**
   * Whether the session is suspended and some of its edits still have no outcome. It must not be resumed yet, because
   * the log may refuse them, and they then have to be stored before any later edit.
   */
  get isUnsettled(): boolean {
    return this.suspension !== undefined && this.edits.storing > 0 && !this.hasEnded;
  }

  /** Continues under a new permission, because the client has renewed its token or was admitted again. */
  resume(permission: Granted): void {
    const { suspension } = this;
    this.permission = permission;
    this.suspension = undefined;
    for (const write of suspension?.writes ?? []) write();
    for (const { update, isUpdate } of suspension?.refused ?? []) {
      if (permission.canWrite) this.store(update, isUpdate);
      else this.refuse(update, READ_ONLY);
    }
  }

  /**
   * Ends the session. It then ignores further messages, and no longer acknowledges its pending edits. The client may
   * open a new session on the same connection, and would take late acknowledgements for those of its new edits.
   */
  end(): void {
    this.hasEnded = true;
    this.edits.dropParts();
  }

  /**
   * Sends what the client needs to begin: a SyncStep1 to fetch its edits, and the awareness states of the others.
   *
   * @param isLate - The client's SyncStep1 was refused earlier and it sends no other, so it gets the document unasked.
   */
  begin(isLate: boolean): void {
    const { awareness } = this.room;
    const present = awareness.present();
    const messages: Uint8Array[] = [];
    // A y-websocket client gets our SyncStep1 now. A Hocuspocus client gets it later, together with
    // the SyncStep2 that answers its own SyncStep1.
    if (isLate || !this.isAcknowledged) {
      messages.push(this.nextSyncStep1());
    }
    if (isLate) messages.push(syncMessage(SYNC.step2, this.doc.encode()), QUERY_AWARENESS);
    this.isLoading = !isLate;
    if (present.length > 0) messages.push(awarenessMessage(awareness.encode(present)));
    if (messages.length > 0) this.send(messages);
  }

  /** Sends an empty awareness message, because clients close a connection on which they receive nothing for 30 s. */
  keepAlive(): void {
    this.send([awarenessMessage(this.room.awareness.encode([]))]);
  }

  /** Handles one message. `reader` must be positioned at the message's type, after any address. */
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
      const { awareness } = this.room;
      this.send([awarenessMessage(awareness.encode(awareness.present()))]);
    }
    // Ignore other message types. They are meant for server extensions, which this server does not have.
  }

  private onSync(type: number, payload: Uint8Array): void {
    if (type === SYNC.step1) return this.onSyncStep1(payload);
    if (type === SYNC.part) return this.onPart(payload);
    if (type > SYNC.update) throw new MalformedInput(`unknown sync message ${type}`);
    // A program that speaks the protocol of y-websocket may write without sending a SyncStep1.
    if (!this.isAcknowledged) this.isLoading = false;
    const update = this.edits.complete(payload);
    if (type === SYNC.step2) {
      this.acknowledgements.onSyncStep2Received();
      this.hasSyncStep2 = true;
      this.awaitsSyncStep2 = this.hasGap = false;
    } else if (this.hasGap && this.permission.canWrite && !this.awaitsSyncStep2) {
      this.awaitsSyncStep2 = true;
      this.send([this.nextSyncStep1()]);
    }
    if (this.awaitsSyncStep2) return this.skip();
    if (!this.isNew(type, update)) return this.acknowledge();
    if (!this.permission.canWrite) return this.refuse(update, READ_ONLY);
    this.store(update, type === SYNC.update);
  }

  private onSyncStep1(stateVector: Uint8Array): void {
    if (stateVector.length > VECTOR_BYTES) throw new MalformedInput("the state vector is too long");
    const isEmpty = stateVector.length === 1 && stateVector[0] === 0;
    const missing = isEmpty ? encodeCached(this.doc) : this.doc.encode(stateVector);
    this.options.onSyncStep2Sent(missing.length);
    const messages = [syncMessage(SYNC.step2, missing)];
    // A Hocuspocus client waits for our SyncStep1 after each of its own, not only after the first.
    if (this.isAcknowledged) messages.push(this.nextSyncStep1());
    this.send(messages);
    this.isLoading = false;
    // If the client's document is not empty, it may have edits that we lack, so wait for its SyncStep2 before accepting
    // updates.
    if (!this.hasSyncStep2 && stateVector[0] !== 0) this.awaitsSyncStep2 = true;
  }

  /**
   * Ignores an update, because the client's coming SyncStep2 will contain it. The update is acknowledged together with
   * that SyncStep2.
   */
  private skip(): void {
    this.acknowledgements.onStored();
  }

  private onPart(part: Uint8Array): void {
    if (!this.permission.canWrite) return this.options.onInvalid(READ_ONLY);
    if (part.length === 0) throw new MalformedInput("a part of an update is empty");
    const refusal = this.edits.addPart(part);
    if (refusal !== undefined) this.onOutcome(refusal);
  }

  /**
   * Returns a SyncStep1 message, and starts to withhold acknowledgements until the client has answered it. So the
   * caller must really send the message.
   */
  private nextSyncStep1(): Uint8Array {
    this.acknowledgements.onSyncStep1Sent();
    return syncMessage(SYNC.step1, this.doc.stateVector());
  }

  /** Whether an update may have something that the document lacks. */
  private isNew(type: number, update: Uint8Array): boolean {
    if (isEmptyUpdate(update)) return false;
    const isTyped = type === SYNC.update && update.length <= TYPED_BYTES;
    // Check whether the document has the update already. A SyncStep2 in particular repeats all deletions, most of which
    // are known.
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
      // Acknowledge a SyncStep2 even if it depends on missing edits. It contains everything that the client has, so
      // asking the client again would not help.
      if (outcome.type === "stored" && !isUpdate) this.acknowledge();
      else if (outcome.type !== "refused") this.onOutcome(outcome);
      else if (this.suspension) this.suspension.refused.push({ update, isUpdate });
      else this.refuse(update, outcome.reason);
    });
  }

  private onOutcome(outcome: StoreOutcome): void {
    if (outcome.type !== "stored") this.end();
    switch (outcome.type) {
      case "stored":
        // The update depends on edits that this node lacks, perhaps made in another browser tab. Ask the client for
        // them with a SyncStep1.
        if (outcome.isWaiting) this.send([this.nextSyncStep1()]);
        return this.acknowledge();
      case "full":
        // The client keeps reconnecting until there is room.
        return this.socket.closeLater(FULL_MS, CLOSE.tryLater, STORAGE_FULL);
      case "invalid":
        return this.options.onInvalid(outcome.reason);
      case "unknown":
        // After reconnecting, the client sends whatever was not stored.
        return this.socket.close(CLOSE.tryLater, outcome.reason);
    }
  }

  private acknowledge(): void {
    if (!this.isAcknowledged) return;
    this.acknowledgements.onStored();
    if (this.awaitsSyncStep2) return;
    let due = this.acknowledgements.take(this.edits.storing);
    while (due-- > 0 && this.socket.isOpen) this.send([syncStatus(true)]);
  }

  /**
   * Tells the client that its update was not stored. A read-only client must be able to keep reading afterwards. Even
   * such clients send updates, because Yjs deletes redundant format marks and editors put a paragraph into an empty
   * document.
   */
  private refuse(update: Uint8Array, reason: string): void {
    const effect = this.options.editing.effectOf(this.room.name, update);
    if (effect === "none") return this.acknowledge();
    const { canWrite } = this.permission;
    this.hasGap ||= !canWrite;
    this.acknowledgements.onRefused();
    if (this.isAcknowledged) this.send([syncStatus(false)]);
    // A y-websocket application notices a refusal only if the connection closes. Close it if the user has write access
    // and has really changed content. Otherwise that user would keep editing in vain.
    else if (canWrite && effect === "content") this.socket.close(CLOSE.forbidden, reason);
    else this.send([authMessage(PERMISSION_DENIED, reason)]);
  }

  private onAwareness(update: Uint8Array): void {
    const { room, options } = this;
    const states = readStates(update);
    const [first] = states;
    // A client's first awareness message has only its own state, which tells us its id. Later it also repeats the
    // states of others.
    const isFirst = this.client === undefined && states.length === 1;
    const isReturn = isFirst && room.mayHaveReturned(first!.client);
    if (isFirst) this.client = first!.client;
    const own = this.client === undefined ? {} : { own: this.client };
    const merging = { owner: this, ...own, nowMs: options.clock.now() };
    const changed = room.awareness.apply(states, merging);
    room.queueAwareness(changed);
    // Forward a client's first awareness state even if we ignored it, because it tells the other nodes that the client
    // has reconnected.
    const forwarded = isFirst && changed.length === 0 ? [first!.client] : changed;
    if (forwarded.length > 0) options.onAwarenessChanged(forwarded, isFirst);
    if (isReturn) room.renewAll();
    // Other clients ignore a state with clock 0, so make this client send it again with a higher clock.
    // The same goes for a client that returns under its old id with a clock that we have seen before.
    if (isFirst && (first!.clock === 0 || changed.length === 0)) room.renew(this);
  }
}

/** Whether an error was caused by invalid input. */
export function isInvalid(error: unknown): error is MalformedInput | DocumentError {
  return error instanceof MalformedInput || error instanceof DocumentError;
}

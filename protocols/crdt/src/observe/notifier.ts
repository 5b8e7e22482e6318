/**
 * Tells a replica's listeners and connections about its changes.
 *
 * A connection uses two messages, told apart by their first byte. Each side starts by sending its version. The other
 * side answers with the changes that this version lacks, and from then on sends every change that it makes or merges.
 * Because the channel keeps the order, the receiver always has everything that a message builds on.
 */

import { VersionVector, versionVectorCodec } from "@quorate/clocks";
import { MalformedInput, Reader, Writer } from "@quorate/kernel";

import { type State } from "../causal/state.ts";
import { CrdtError } from "../errors.ts";
import { type AnyType } from "../types/type.ts";
import { type ValueChange } from "./changes.ts";
import { type View } from "./view.ts";
import { stopRecording, viewOf } from "./views.ts";

/** Receives the changes of a replica's value. `local` is true for the replica's own edits, and false for merges. */
export type ChangeListener = (changes: readonly ValueChange[], origin: { readonly local: boolean }) => void;

/** Receives the bytes of a change. After a merge, they are the merged bytes themselves, and not a copy. */
export type UpdateListener = (update: Uint8Array) => void;

/** One side of a connection between two replicas, as returned by `Replica.sync`. */
export interface Connection {
  /**
   * Handles a message that the other side has sent.
   * @param wallMs - The wall clock. If given, writes with times too far ahead of it are rejected.
   * @throws CrdtError if the message cannot be merged. The replica is then unchanged, and you should close the channel.
   */
  receive(message: Uint8Array | ArrayBuffer, wallMs?: number): void;
  /** Stops sending, and ignores later messages. */
  close(): void;
}

/**
 * The methods of a replica that its connections use. `join` merges without notifying listeners or other connections.
 */
interface Source {
  delta(): Uint8Array | undefined;
  encode(since: VersionVector): Uint8Array;
  join(bytes: Uint8Array, wallMs: number | undefined): boolean;
}

interface Peer {
  readonly send: (message: Uint8Array<ArrayBuffer>) => void;
  isClosed: boolean;
  /** The version that the peer had when it connected. */
  version: VersionVector;
  /** Whether the last call of `send` threw, so that the peer may lack that message. */
  hasMissed: boolean;
}

const VERSION = 0;
const CHANGES = 1;

export class Notifier {
  private readonly type: AnyType;
  private readonly state: State;
  private readonly source: Source;
  private readonly listeners = new Set<{ readonly listener: ChangeListener }>();
  private readonly updateListeners = new Set<{ readonly listener: UpdateListener }>();
  /**
   * Remembers the value as the listeners last saw it, to work out what has changed. It exists only while there are
   * listeners.
   */
  private view: View | undefined = undefined;
  /** The peers that have been sent their initial catch-up, and now get every change. */
  private readonly peers = new Set<Peer>();
  /**
   * Queued calls of listeners and of the peers' `send` functions. If a listener edits the replica, the queue keeps the
   * changes in order.
   */
  private readonly calls: (() => void)[] = [];
  private isCalling = false;

  constructor(type: AnyType, state: State, source: Source) {
    this.type = type;
    this.state = state;
    this.source = source;
  }

  observe(listener: ChangeListener): () => void {
    const entry = { listener };
    this.view ??= viewOf(this.type, this.state.root, this.state);
    this.listeners.add(entry);
    return () => {
      if (!this.listeners.delete(entry) || this.listeners.size > 0) return;
      this.view = undefined;
      stopRecording(this.state.root);
    };
  }

  onUpdate(listener: UpdateListener): () => void {
    const entry = { listener };
    this.updateListeners.add(entry);
    return () => void this.updateListeners.delete(entry);
  }

  connect(send: Peer["send"]): Connection {
    const peer: Peer = { send, isClosed: false, version: VersionVector.empty, hasMissed: false };
    const writer = new Writer();
    this.state.markSent();
    versionVectorCodec.write(writer, this.state.version);
    send(messageOf(VERSION, writer.finish()));
    return {
      receive: (message, wallMs) => this.receive(peer, message, wallMs),
      close: () => {
        peer.isClosed = true;
        this.peers.delete(peer);
      },
    };
  }

  /** Whether each edit's delta goes to a connection or an update listener, so that none is left for `Replica.delta`. */
  get takesDeltas(): boolean {
    return this.peers.size > 0 || this.updateListeners.size > 0;
  }

  edited(): void {
    const delta = this.takesDeltas ? this.source.delta() : undefined;
    this.announce(true, delta === undefined ? [] : [delta], undefined);
  }

  merged(updates: readonly Uint8Array[]): void {
    this.announce(false, updates, undefined);
  }

  private receive(peer: Peer, message: Uint8Array | ArrayBuffer, wallMs: number | undefined): void {
    if (peer.isClosed) return;
    // A WebSocket delivers text frames as strings, and by default binary frames as Blobs.
    if (typeof message.byteLength !== "number") {
      throw new CrdtError(
        "malformed",
        'a message must be a Uint8Array or an ArrayBuffer; on a WebSocket, set binaryType to "arraybuffer"',
      );
    }
    const bytes = ArrayBuffer.isView(message) ? message : new Uint8Array(message);
    const body = bytes.subarray(1);
    if (bytes[0] === CHANGES) {
      if (this.source.join(body, wallMs)) this.announce(false, [body], peer);
      return;
    }
    peer.version = versionIn(bytes);
    const missed = this.catchUp(peer);
    // Discard the pending delta. It holds the edits made while no peer was connected, and `missed` already includes
    // them.
    if (this.peers.size === 0) this.source.delta();
    this.peers.add(peer);
    this.calls.push(() => this.send(peer, missed));
    this.call();
  }

  private catchUp(peer: Peer): Uint8Array<ArrayBuffer> {
    return messageOf(CHANGES, this.source.encode(peer.version));
  }

  /** Sends `message`. If the previous one failed, it sends a catch-up instead, which covers both. */
  private send(peer: Peer, message: Uint8Array<ArrayBuffer>): void {
    if (peer.isClosed) return;
    const next = peer.hasMissed ? this.catchUp(peer) : message;
    peer.hasMissed = true;
    peer.send(next);
    peer.hasMissed = false;
  }

  private announce(local: boolean, updates: readonly Uint8Array[], sender: Peer | undefined): void {
    for (const bytes of updates) {
      // These listeners come first, so that one which saves synchronously has done so before the change is sent.
      for (const entry of this.updateListeners) {
        this.calls.push(() => this.updateListeners.has(entry) && entry.listener(bytes));
      }
      for (const peer of this.peers) {
        if (peer === sender) continue;
        // Each peer gets its own copy, which it may transfer to a worker.
        const message = messageOf(CHANGES, bytes);
        this.calls.push(() => this.send(peer, message));
      }
    }
    const changes: ValueChange[] = [];
    this.view?.(this.state.root, [], changes);
    for (const entry of this.listeners) {
      this.calls.push(() => this.listeners.has(entry) && entry.listener(changes, { local }));
    }
    this.call();
  }

  /** Makes all calls that are due, even if some throw, and then throws the first error. */
  private call(): void {
    if (this.isCalling) return;
    this.isCalling = true;
    const errors: unknown[] = [];
    for (const call of this.calls) {
      try {
        call();
      } catch (error) {
        errors.push(error);
      }
    }
    this.calls.length = 0;
    this.isCalling = false;
    if (errors.length > 0) throw errors[0];
  }
}

function messageOf(kind: number, body: Uint8Array): Uint8Array<ArrayBuffer> {
  const message = new Uint8Array(1 + body.length);
  message[0] = kind;
  message.set(body, 1);
  return message;
}

function versionIn(message: Uint8Array): VersionVector {
  try {
    const reader = new Reader(message);
    if (reader.byte() !== VERSION) throw new MalformedInput("unknown kind of message");
    // Ignore any bytes after the version. A later release can use them to announce the formats that it reads.
    return versionVectorCodec.read(reader);
  } catch (error) {
    if (!(error instanceof MalformedInput)) throw error;
    throw new CrdtError("malformed", `not a binary message from another replica's sync: ${error.message}`);
  }
}

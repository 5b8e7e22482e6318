/**
 * Decides with whom a member exchanges messages, on a transport that has no connections and promises no order.
 *
 * Each time a member starts, it picks a random start id, and sends the others a `hello` with that id and the state of
 * its storage. The receiver compares the state with what it remembers, and refuses a storage that has lost data (K21).
 * Otherwise it records the start id durably, and only then _admits_ the sender. Every other frame carries the start ids
 * of its sender and its receiver. So a delayed frame from before either one's restart is recognized and dropped.
 *
 * A member with an empty storage cannot tell whether it is new or has lost its votes. So it exchanges no messages until
 * its storage is _established_, which happens in one of two ways:
 *
 * - Enough members admit it, and so confirm that they have never seen it with another storage. Normally a majority is
 *   enough (`members/first-start.ts`). If the storage is in memory, all initial members must confirm, because two
 *   members that restart together would otherwise confirm each other.
 * - A member refuses it. If it hosts replicated groups, it then takes a new disk id, and the groups' leaders add it
 *   like a new member (`members/disk-ids.ts`). If it hosts any other process, it has to stop.
 */

import {
  bool,
  type Codec,
  list,
  type NodeId,
  oneOf,
  Reader,
  struct,
  text,
  uint,
  union,
  Writer,
  hasLostData,
  type Lineage,
  lineageFields,
} from "@quorate/kernel";

import type { SharedTransport } from "../core/driver.ts";
import { diskIdOf } from "../core/disk-ids.ts";
import { isConfirmed } from "../core/first-start.ts";
import type { MemberBook } from "./member-book.ts";

/** How often {@link Sessions.tick} is called. */
export const TICK_MS = 100;
/** The handshake message, `hello`, is resent after this many ticks, because the transport may lose it. */
const HELLO_TICKS = 10;
/** Interval in ticks at which the other members' log positions are saved, if they have changed. */
const SAVE_TICKS = 50;
/**
 * Messages are queued during a handshake, so that the first ones after a start are not lost. These are the limits on
 * the queue's size and on a message's age.
 */
const WAITING_BYTES = 256 << 10;
const WAITING_TICKS = 100;

/**
 * A member with an empty storage may start once a majority confirms that it never had another storage. It first waits
 * up to this many ticks for the remaining initial members, because one of them might reject it.
 */
const GRACE_TICKS = 10;

/** The reasons for a refusal. `transport/handshake.ts` uses the same ones, and explains them. */
const REASONS = ["cluster", "unknownNode", "replacedDirectory", "outdatedDirectory", "removedNode"] as const;

export interface Refusal {
  readonly reason: (typeof REASONS)[number];
  readonly text: string;
}

interface Hello extends Lineage {
  readonly type: "hello";
  readonly cluster: string;
  /**
   * A member picks a random start id each time it starts. This is the receiver's start id that the sender has accepted,
   * or "" if the sender has accepted none.
   */
  readonly admitted: string;
  /** Whether the sender is still waiting for the receiver to accept its handshake. */
  readonly wantsAnswer: boolean;
  /**
   * Whether the sender's storage is in memory. If so, an empty sender needs the confirmation of all initial members.
   */
  readonly isVolatile: boolean;
  /** The voters according to the sender's log. Empty if that log is empty. */
  readonly voters: readonly NodeId[];
  /** The members in the sender's log. A receiver that was down learns from it who was added in the meantime. */
  readonly members: readonly { readonly member: NodeId; readonly address: string }[];
}

type Frame =
  | Hello
  | ({ readonly type: "refusal"; readonly to: string } & Refusal)
  | { readonly type: "position"; readonly from: string; readonly position: number }
  /** The header of a process's message. The message's own bytes follow it. */
  | { readonly type: "message"; readonly from: string; readonly to: string; readonly group: number };

/**
 * The frame type numbers also serve as the protocol version: a release that changes a frame's layout uses new numbers.
 */
const frameCodec: Codec<Frame> = union<Frame>({
  hello: [
    1,
    {
      cluster: text,
      ...lineageFields,
      admitted: text,
      wantsAnswer: bool,
      isVolatile: bool,
      voters: list(text),
      members: list(struct({ member: text, address: text })),
    },
  ],
  refusal: [2, { to: text, reason: oneOf(REASONS), text }],
  position: [3, { from: text, position: uint }],
  message: [4, { from: text, to: text, group: uint }],
});

interface Session {
  /**
   * Each start of a member has a random id. This is the peer's start id that this member has accepted, or "" if there
   * is none.
   */
  admitted: string;
  /** The random id of the peer's latest start. It becomes `admitted` once this member has recorded it durably. */
  admitting: string;
  /** Whether the peer has accepted this member's handshake since this member last started. */
  isAdmittedThere: boolean;
  /** The peer's latest hello that was not refused. */
  hello?: Hello;
  /** Encoded messages that wait for the handshake. */
  waiting: { readonly group: number; readonly body: Uint8Array; readonly tick: number }[];
  waitingBytes: number;
}

export interface SessionsOptions {
  readonly book: MemberBook;
  readonly founders: readonly NodeId[];
  /** False if the processes stay correct when they lose their records, so that a new storage is no danger. */
  readonly isPersistent: boolean;
  /** Whether the storage is lost when the program exits. */
  readonly isVolatile: boolean;
  /** Returns the voters according to this member's log, or none while that log is empty. */
  readonly voters: () => readonly NodeId[];
  /** Whether the groups have replaced this disk with another one. */
  readonly isReplaced: (diskId: NodeId) => boolean;
  readonly onEstablished: () => void;
  readonly send: (to: NodeId, frame: Uint8Array) => void;
  /**
   * Returns the log position of the last durable record that a protocol process wrote. Members report this position to
   * each other, and log the reports. Those log records must not count here, or each report would cause another one
   * forever.
   */
  readonly durablePosition: () => number;
  /** The members in this member's log, with their addresses. */
  readonly members: () => ReadonlyMap<NodeId, string>;
  /** Returns a refusal if the sender is not a member, or undefined if it is one. */
  readonly refusalOf: (peer: NodeId) => Refusal | undefined;
  readonly onMembers: (from: NodeId, members: Hello["members"]) => void;
  readonly onAdmitted: (by: NodeId) => void;
  readonly onRefused: (by: NodeId, refusal: Refusal) => void;
  /**
   * Delivers a message to the process with the id `group`.
   * @throws MalformedInput
   */
  readonly onMessage: (from: NodeId, group: number, reader: Reader) => void;
}

export class Sessions implements SharedTransport {
  private readonly options: SessionsOptions;
  private readonly book: MemberBook;
  private readonly sessions = new Map<NodeId, Session>();
  private readonly writer = new Writer();
  private ticks = 0;
  /** The tick at which a majority confirmed that they had never seen this member with another storage. */
  private confirmedAt: number | undefined;
  /**
   * True while this storage is being marked as the replacement for a lost one, until its new id is durable. Nothing is
   * sent or received meanwhile.
   */
  private isReplacing = false;
  private reportedPosition = 0;
  private hasUnsavedPositions = false;

  constructor(options: SessionsOptions) {
    this.options = options;
    this.book = options.book;
  }

  /**
   * The initial members that have not yet accepted this member's new storage. Empty once this member may exchange
   * messages.
   */
  get awaited(): readonly NodeId[] {
    if (this.isEstablished) return [];
    return this.options.founders.filter((each) => each !== this.book.name && !this.sessions.get(each)?.isAdmittedThere);
  }

  /** The disk ids of the members with which messages are exchanged. */
  get connectedDisks(): readonly NodeId[] {
    return [...this.sessions].flatMap(([node, session]) => {
      return session.hello !== undefined && this.isOpen(session) ? [diskIdOf({ node, disk: session.hello.disk })] : [];
    });
  }

  /** Turns this new storage into the replacement for a lost one, and then greets all peers again under its new id. */
  rejoin(): void {
    this.isReplacing = true;
    for (const session of this.sessions.values()) session.isAdmittedThere = false;
    this.book.replace(() => {
      this.isReplacing = false;
      this.options.onEstablished();
      for (const [peer, session] of this.sessions) this.greet(peer, session);
    });
  }

  isConnectedTo(peer: NodeId): boolean {
    const session = this.sessions.get(peer);
    return session !== undefined && this.isOpen(session);
  }

  /** Sets the list of other members, and sends each a `hello`, which also carries the new member list. */
  setPeers(peers: readonly NodeId[]): void {
    for (const peer of this.sessions.keys()) if (!peers.includes(peer)) this.sessions.delete(peer);
    for (const peer of peers) {
      const session = { admitted: "", admitting: "", isAdmittedThere: false };
      if (!this.sessions.has(peer)) this.sessions.set(peer, { ...session, waiting: [], waitingBytes: 0 });
    }
    this.establish();
    for (const [peer, session] of this.sessions) this.greet(peer, session);
  }

  tick(): void {
    const isHelloDue = ++this.ticks % HELLO_TICKS === 0;
    const position = this.options.durablePosition();
    for (const [peer, session] of this.sessions) {
      // Repeat the hello on every tick at first. Right after a start, the transport is probably still connecting and
      // has dropped it.
      if (isHelloDue || (this.ticks < HELLO_TICKS && !session.isAdmittedThere)) this.greet(peer, session);
      if (session.isAdmittedThere && (isHelloDue || position !== this.reportedPosition)) {
        this.transmit(peer, { type: "position", from: this.book.disk.start, position });
      }
      while ((session.waiting[0]?.tick ?? Infinity) < this.ticks - WAITING_TICKS) {
        session.waitingBytes -= session.waiting.shift()!.body.length;
      }
    }
    this.reportedPosition = position;
    this.establish();
    if (this.ticks % SAVE_TICKS === 0) this.savePositions();
  }

  savePositions(): void {
    if (this.hasUnsavedPositions) this.book.save();
    this.hasUnsavedPositions = false;
  }

  send<M>(to: NodeId, group: number, codec: Codec<M>, message: M): void {
    const session = this.sessions.get(to);
    if (session === undefined) return;
    const { writer } = this;
    writer.length = 0;
    if (this.isOpen(session)) {
      frameCodec.write(writer, { type: "message", from: this.book.disk.start, to: session.admitted, group });
      codec.write(writer, message);
      this.options.send(to, writer.finish());
    } else if (session.waitingBytes < WAITING_BYTES) {
      codec.write(writer, message);
      session.waiting.push({ group, body: writer.finish(), tick: this.ticks });
      session.waitingBytes += writer.length;
    }
  }

  /**
   * Handles a frame from the transport.
   * @throws MalformedInput
   */
  receive(from: NodeId, data: Uint8Array): void {
    if (this.isReplacing) return;
    const reader = new Reader(data);
    const frame = frameCodec.read(reader);
    const { start } = this.book.disk;
    if (frame.type === "hello") return this.onHello(from, frame);
    const session = this.sessions.get(from);
    if (session === undefined) return;
    if (frame.type === "refusal") {
      if (frame.to === start) this.options.onRefused(from, frame);
    } else if (frame.from !== session.admitted) {
      // Ignore the frame. Either the sender has restarted since it sent the frame, or this member has refused its
      // handshake.
    } else if (frame.type === "position") {
      this.onPosition(diskIdOf({ node: from, disk: session.hello!.disk }), frame.from, frame.position);
    } else if (frame.to === start && this.isEstablished) {
      this.options.onMessage(from, frame.group, reader);
    }
  }

  /** Whether this member may exchange messages. */
  get isEstablished(): boolean {
    return this.book.isEstablished || !this.options.isPersistent;
  }

  private isOpen(session: Session): boolean {
    return session.admitted !== "" && session.isAdmittedThere && this.isEstablished;
  }

  private onHello(from: NodeId, hello: Hello): void {
    const refusal = this.judge(from, hello);
    if (refusal !== undefined) return this.transmit(from, { type: "refusal", to: hello.disk.start, ...refusal });
    const session = this.sessions.get(from);
    if (session === undefined) return;
    const { start } = hello.disk;
    session.hello = hello;
    if (start !== session.admitting) {
      session.admitting = start;
      session.admitted = "";
      session.isAdmittedThere = false;
      this.record(diskIdOf({ node: from, disk: hello.disk }), hello);
      this.book.save(() => {
        if (session.admitting !== start) return;
        session.admitted = start;
        this.greet(from, session);
        this.release();
      });
    }
    if (hello.admitted === this.book.disk.start && !session.isAdmittedThere) {
      session.isAdmittedThere = true;
      this.establish();
      this.options.onAdmitted(from);
    }
    if (hello.wantsAnswer && session.admitted === start) this.greet(from, session, false);
    this.release();
    this.options.onMembers(from, hello.members);
  }

  private judge(from: NodeId, hello: Hello): Refusal | undefined {
    const { cluster } = hello;
    const { book, options } = this;
    if (cluster !== book.cluster) {
      const difference = `${from} belongs to the cluster ${cluster}, and ${book.name} to ${book.cluster}`;
      return { reason: "cluster", text: `${difference}. All members need the same \`founders\` and \`cluster\`` };
    }
    const stranger = options.refusalOf(from);
    if (stranger !== undefined) return stranger;
    const id = diskIdOf({ node: from, disk: hello.disk });
    const subject = `the storage of ${from}`;
    if (options.isReplaced(id)) return { reason: "outdatedDirectory", text: `${subject} was replaced by another one` };
    const seen = book.known.get(id);
    if (!options.isPersistent || seen === undefined || !hasLostData(hello, seen)) return undefined;
    // The sender has lost its in-memory storage. Accept it anyway if this member is new too, because this member has
    // then never relied on the sender's lost votes. The sender also needs all other initial members to accept it, and
    // any that did rely on those votes will refuse.
    if (!book.isEstablished && hello.isVolatile) return undefined;
    return seen.directory === hello.disk.directory
      ? { reason: "outdatedDirectory", text: `${subject} was set back to an older copy, and has lost votes` }
      : { reason: "replacedDirectory", text: `${subject} was emptied or replaced, and has lost its votes` };
  }

  private record(diskId: NodeId, { disk }: Hello): void {
    const { known } = this.book;
    // Forget storages that have been replaced, since the groups' logs remember them anyway. A member with in-memory
    // storage gets a new one at every restart, so `known` would otherwise grow without limit.
    for (const id of known.keys()) if (this.options.isReplaced(id)) known.delete(id);
    // A repeated hello must not overwrite the later positions that the peer has reported since.
    if (known.get(diskId)?.start !== disk.start) known.set(diskId, disk);
  }

  private onPosition(diskId: NodeId, start: string, position: number): void {
    const seen = this.book.known.get(diskId);
    if (seen?.start !== start || position <= seen.position) return;
    this.book.known.set(diskId, { ...seen, position });
    this.hasUnsavedPositions = true;
  }

  private establish(): void {
    if (this.isEstablished || !this.isConfirmed()) return;
    this.book.isEstablished = true;
    // There is no need to wait until this record is durable. It only has to reach the disk before this member's first
    // vote, and votes are appended to the same log after it.
    this.book.save();
    this.options.onEstablished();
    this.release();
  }

  private isConfirmed(): boolean {
    const { founders, isVolatile } = this.options;
    const self = this.book.name;
    if (this.awaited.length === 0) return true;
    if (isVolatile && founders.includes(self)) return false;
    const confirmations = new Map<NodeId, readonly NodeId[]>();
    for (const [node, { hello, isAdmittedThere }] of this.sessions) {
      if (hello === undefined || !isAdmittedThere) continue;
      // Do not count a confirmation from a peer that has itself lost its storage and is still empty. That peer has
      // forgotten which storages it had seen.
      const isReplacement = diskIdOf({ node, disk: hello.disk }) !== node;
      if (hello.voters.length > 0 || !isReplacement) confirmations.set(node, hello.voters);
    }
    if (!isConfirmed({ self, founders, confirmations })) return false;
    this.confirmedAt ??= this.ticks;
    return this.ticks >= this.confirmedAt + GRACE_TICKS;
  }

  /** Sends the queued messages of each peer whose handshake is now complete. */
  private release(): void {
    for (const [peer, session] of this.sessions) {
      if (!this.isOpen(session)) continue;
      session.waitingBytes = 0;
      for (const { group, body } of session.waiting.splice(0)) this.send(peer, group, RAW, body);
    }
  }

  private greet(peer: NodeId, { admitted, isAdmittedThere }: Session, wantsAnswer = !isAdmittedThere): void {
    const { cluster, disk, earlier } = this.book;
    const members = Array.from(this.options.members(), ([member, address]) => ({ member, address }));
    const [isVolatile, voters] = [this.options.isVolatile, this.options.voters()];
    this.transmit(peer, { type: "hello", isVolatile, voters, cluster, disk, earlier, admitted, wantsAnswer, members });
  }

  private transmit(to: NodeId, frame: Frame): void {
    if (this.isReplacing) return;
    this.writer.length = 0;
    frameCodec.write(this.writer, frame);
    this.options.send(to, this.writer.finish());
  }
}

/** A codec for bytes that are already encoded. They take up the rest of their frame. */
export const RAW: Codec<Uint8Array> = {
  write: (writer, body) => writer.raw(body),
  read: (reader) => reader.take(reader.left),
};

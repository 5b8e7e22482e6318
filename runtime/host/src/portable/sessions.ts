/**
 * Carries the processes' messages on a transport that has no connections and promises no order.
 *
 * Each start of a member is a *run* with a random id, and the admission process decides which run of each peer this
 * member accepts. Every frame carries the runs of its sender and its receiver. So a frame from a member that has lost
 * its votes, or a delayed one from before either one's restart, is recognized and dropped.
 */

import type { PeerStatus } from "@quorate/consensus/admission";
import { type Codec, demand, type NodeId, Reader, struct, text, uint, Writer } from "@quorate/kernel";

import type { SharedTransport } from "../core/driver.ts";
import { ADMISSION } from "../core/hosted-admission.ts";

/**
 * Messages are queued until the two members have accepted each other, so that the first ones after a start are not
 * lost. These are the limits on the queue's size and on a message's age.
 */
const WAITING_BYTES = 256 << 10;
const WAITING_MS = 10_000;
/** The first byte of every frame. A release that changes the frames or the admission's messages uses another one. */
const VERSION = 5;

/** Precedes the bytes of a message. The admission process's own messages name no runs. */
const headerCodec = struct<{ readonly from: string; readonly to: string; readonly group: number }>({
  from: text,
  to: text,
  group: uint,
});

interface Session {
  /** The peer's run that this member accepts, or "". */
  run: string;
  isOpen: boolean;
  waiting: { readonly group: number; readonly body: Uint8Array; readonly atMs: number }[];
  waitingBytes: number;
}

export interface SessionsOptions {
  /** This member's run. */
  readonly run: string;
  readonly send: (to: NodeId, frame: Uint8Array) => void;
  /**
   * Delivers a message to the process with the id `group`.
   * @throws MalformedInput
   */
  readonly onMessage: (from: NodeId, group: number, reader: Reader) => void;
}

export class PeerSessions implements SharedTransport {
  private readonly options: SessionsOptions;
  private sessions = new Map<NodeId, Session>();
  private readonly writer = new Writer();

  constructor(options: SessionsOptions) {
    this.options = options;
  }

  isConnectedTo(peer: NodeId): boolean {
    return this.sessions.get(peer)?.isOpen === true;
  }

  /** Takes over the admission process's decisions, and sends the queued messages of the peers that it has let in. */
  update(peers: readonly PeerStatus[]): void {
    const before = this.sessions;
    this.sessions = new Map(
      peers.map(({ name, run, isOpen }) => [name, { waiting: [], waitingBytes: 0, ...before.get(name), run, isOpen }]),
    );
    for (const [peer, session] of this.sessions) {
      if (!session.isOpen) continue;
      this.expire(session);
      session.waitingBytes = 0;
      for (const { group, body } of session.waiting.splice(0)) this.send(peer, group, RAW, body);
    }
  }

  send<M>(to: NodeId, group: number, codec: Codec<M>, message: M): void {
    const { writer, options } = this;
    const session = this.sessions.get(to);
    const isGated = group !== ADMISSION;
    writer.length = 0;
    if (!isGated || session?.isOpen === true) {
      writer.byte(VERSION);
      headerCodec.write(writer, isGated ? { from: options.run, to: session!.run, group } : { from: "", to: "", group });
      codec.write(writer, message);
      return options.send(to, writer.finish());
    }
    if (session === undefined) return;
    this.expire(session);
    if (session.waitingBytes >= WAITING_BYTES) return;
    codec.write(writer, message);
    session.waiting.push({ group, body: writer.finish(), atMs: performance.now() });
    session.waitingBytes += writer.length;
  }

  /**
   * Handles a frame from the transport.
   * @throws MalformedInput
   */
  receive(from: NodeId, data: Uint8Array): void {
    const reader = new Reader(data);
    demand(reader.byte() === VERSION, "it comes from a release with another protocol");
    const header = headerCodec.read(reader);
    const isAccepted =
      header.to === this.options.run && header.from !== "" && header.from === this.sessions.get(from)?.run;
    if (isAccepted || header.group === ADMISSION) this.options.onMessage(from, header.group, reader);
  }

  private expire(session: Session): void {
    while ((session.waiting[0]?.atMs ?? Infinity) < performance.now() - WAITING_MS) {
      session.waitingBytes -= session.waiting.shift()!.body.length;
    }
  }
}

/** A codec for bytes that are already encoded. They take up the rest of their frame. */
export const RAW: Codec<Uint8Array> = {
  write: (writer, body) => writer.raw(body),
  read: (reader) => reader.take(reader.left),
};

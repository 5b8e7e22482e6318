/**
 * Carries cursors, stateless messages and inquiries between the instances that share a table. As in a cluster, a
 * message may be lost.
 */

import { type Codec, encode, list, type NodeId, option, Reader, struct, text } from "@quorate/kernel";

import { type Peers, peerMessageCodec, type PeerMessage, type PeerVocabulary } from "../rooms/peer-link.ts";
import { concat } from "../wire/messages.ts";
import type { UnseenState } from "./table.ts";

interface Envelope {
  /** The receivers, or undefined for all instances. */
  readonly to: readonly NodeId[] | undefined;
  readonly message: PeerMessage;
}

export const envelopeCodec: Codec<Envelope> = struct<Envelope>({ to: option(list(text)), message: peerMessageCodec });
/** Further messages are dropped while this many bytes wait for the database. */
const QUEUED_BYTES = 16 << 20;

export class TablePeers implements Peers {
  onOutput: (output: PeerVocabulary["Output"]) => void = () => {};
  private readonly instance: string;
  private readonly onQueued: () => void;
  private others: readonly NodeId[] = [];
  private readonly queued: Uint8Array[] = [];
  private queuedBytes = 0;

  constructor(instance: string, onQueued: () => void) {
    this.instance = instance;
    this.onQueued = onQueued;
  }

  all(): readonly NodeId[] {
    return this.others;
  }

  tell(message: PeerMessage, to?: readonly NodeId[]): void {
    // An instance that is alone writes no cursors. One that joins later asks for them.
    if (message.type === "states" && (to ?? this.others).length === 0) return;
    if (this.queuedBytes > QUEUED_BYTES) return;
    const bytes = encode(envelopeCodec, { to, message });
    this.queued.push(bytes);
    this.queuedBytes += bytes.length;
    this.onQueued();
  }

  /** Removes the waiting messages, and returns them as one. */
  take(): Uint8Array | undefined {
    this.queuedBytes = 0;
    return this.queued.length === 0 ? undefined : concat(this.queued.splice(0));
  }

  /** @throws MalformedInput */
  receive({ instances, messages }: UnseenState): void {
    const gone = this.others.filter((each) => !instances.includes(each));
    this.others = instances.filter((each) => each !== this.instance);
    for (const { sender: from, data } of messages) {
      for (const reader = new Reader(data); reader.offset < data.length;) {
        const { to, message } = envelopeCodec.read(reader);
        if (to?.includes(this.instance) ?? true) this.onOutput({ type: "received", from, message });
      }
    }
    for (const node of gone) this.onOutput({ type: "gone", node });
  }
}

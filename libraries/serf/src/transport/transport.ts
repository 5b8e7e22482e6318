/** Memberlist's transport for the gossip process: packets over UDP and streams over TCP, on the same port number. */

import type { Message } from "@quorate/gossip";
import type { Codec, NodeId } from "@quorate/kernel";
import { type Address, ListenError, PeerWarnings } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";

import type { PacketLayers } from "../wire/packet.ts";
import { TransportCounters } from "./counters.ts";
import { PacketPort } from "./packets.ts";
import { StreamPort } from "./streams.ts";

/** Receives the transport's messages. In an agent, this is the driver of the gossip process. */
export interface Receiver {
  receive(from: NodeId, message: Message): void;
  unreachable(peer: NodeId): void;
}

export interface GossipTransportOptions {
  readonly layers: PacketLayers;
  readonly logger: Logger;
  readonly streamTimeoutMs: number;
  /** The UDP socket has failed: the agent must stop. */
  readonly onError: (error: Error) => void;
}

/** Attempts to find a port that is free for both UDP and TCP. */
const PORT_ATTEMPTS = 16;

export class GossipTransport {
  readonly counters: TransportCounters = new TransportCounters();
  private readonly packets: PacketPort;
  private readonly streams: StreamPort;
  private receiver: Receiver | undefined;

  constructor({ layers, logger, streamTimeoutMs, onError }: GossipTransportOptions) {
    const { counters } = this;
    const warnings = new PeerWarnings((from, text, cause) => logger.warn({ from, cause }, text));
    const onMessage = (from: NodeId, message: Message): void => this.receiver?.receive(from, message);
    this.packets = new PacketPort({ layers, counters, warnings, onPacket: onMessage, onError });
    this.streams = new StreamPort({
      layers,
      counters,
      warnings,
      timeoutMs: streamTimeoutMs,
      onMessage,
      onUnreachable: (to) => this.receiver?.unreachable(to),
    });
  }

  /**
   * Opens the UDP and TCP ports. Returns the port number, which the system chooses if port 0 was given.
   * @throws ListenError
   */
  async open(at: Address): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      const port = await this.packets.bind(at);
      try {
        await this.streams.listen({ host: at.host, port });
        return port;
      } catch (error) {
        this.packets.close();
        // The system chose a port that is free for UDP, but not for TCP.
        const canRetry = error instanceof ListenError && error.inUse && at.port === 0;
        if (!canRetry || attempt === PORT_ATTEMPTS) throw error;
      }
    }
  }

  /** Sets the receiver of incoming messages. Messages that arrive before this call are dropped. */
  deliverTo(receiver: Receiver): void {
    this.receiver = receiver;
  }

  /**
   * Sends a packet over UDP, or any other message over TCP.
   * @param _codec - Unused, because messages are always in memberlist's encoding.
   */
  send<M>(to: NodeId, _group: number, _codec: Codec<M>, message: M): void {
    // The cast is safe because the transport serves only the gossip process, which sends messages of this type.
    const own = message as unknown as Message;
    if (own.type === "packet") this.packets.send(to, own);
    else this.streams.send(to, own);
  }

  close(): void {
    this.receiver = undefined;
    this.packets.close();
    this.streams.close();
  }
}

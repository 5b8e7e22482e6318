/** The UDP half of memberlist's transport: one packet per datagram. */

import dgram, { type RemoteInfo, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIP, isIPv4 } from "node:net";

import type { Packet, Part } from "@quorate/gossip";
import type { NodeId } from "@quorate/kernel";
import {
  type Address,
  formatAddress,
  ListenError,
  parseAddress,
  type PeerWarnings,
} from "@quorate/net";

import { decodePacket, encodePacket, type PacketLayers } from "../wire/packet.ts";
import type { TransportCounters } from "./counters.ts";

/** Memberlist's value: a burst of packets is not lost while the event loop is busy. */
const RECEIVE_BUFFER_BYTES = 2 * 1024 * 1024;
/** Prefix of IPv4 addresses on an IPv6 socket. */
const MAPPED = "::ffff:";
/** Datagrams are dropped beyond this length of the send queue. */
const SEND_QUEUE_BYTES = 4 * 1024 * 1024;

export interface PacketPortOptions {
  readonly layers: PacketLayers;
  readonly counters: TransportCounters;
  readonly warnings: PeerWarnings;
  readonly onPacket: (from: NodeId, packet: Packet) => void;
  readonly onError: (error: Error) => void;
}

export class PacketPort {
  private readonly options: PacketPortOptions;
  private socket: Socket | undefined;

  constructor(options: PacketPortOptions) {
    this.options = options;
  }

  /** Returns the port that was chosen for port 0. @throws ListenError */
  async bind({ host, port }: Address): Promise<number> {
    const type = isIP(host) === 6 ? "udp6" : "udp4";
    const socket = dgram.createSocket({
      type,
      // Destinations are IP addresses, which need no resolver.
      lookup: (name, _options, done) => {
        const version4 = isIPv4(name);
        done(null, type === "udp6" && version4 ? `${MAPPED}${name}` : name, version4 ? 4 : 6);
      },
    });
    // Binding an IP address may be complete before the next turn of the event loop.
    const listening = once(socket, "listening");
    socket.bind({ port, address: host, exclusive: true });
    try {
      await listening;
    } catch (error) {
      socket.close();
      // Sockets emit system errors.
      throw new ListenError({ host, port }, error as NodeJS.ErrnoException);
    }
    try {
      socket.setRecvBufferSize(RECEIVE_BUFFER_BYTES);
    } catch {
      // The system has a lower limit.
    }
    socket.on("message", (datagram, from) => this.onDatagram(datagram, from));
    socket.on("error", this.options.onError);
    this.socket = socket;
    return socket.address().port;
  }

  close(): void {
    this.socket?.close();
    this.socket = undefined;
  }

  send(to: NodeId, packet: Packet): void {
    const { socket } = this;
    const { counters, layers } = this.options;
    if (socket === undefined) return;
    const address = parseAddress(to);
    // Other nodes may announce port 0.
    if (!address?.port || socket.getSendQueueSize() > SEND_QUEUE_BYTES) {
      counters.packetsDropped++;
      return;
    }
    const datagram = encodePacket(packet, layers);
    socket.send(datagram, address.port, address.host, (error) => {
      if (error) counters.packetsDropped++;
    });
    counters.packetsSent++;
    counters.packetBytesSent += datagram.length;
  }

  private onDatagram(datagram: Buffer, { address, port }: RemoteInfo): void {
    const { counters, warnings, layers, onPacket } = this.options;
    counters.packetsReceived++;
    counters.packetBytesReceived += datagram.length;
    const host = address.startsWith(MAPPED) ? address.slice(MAPPED.length) : address;
    const from = formatAddress({ host, port });
    const parts: Part[] = [];
    decodePacket(datagram, layers.keyring, {
      part: (part) => parts.push(part),
      fault: (fault, detail) => {
        counters.packetFaults[fault]++;
        warnings.warn(from, `damaged packet: ${detail}`);
      },
    });
    if (parts.length > 0) onPacket(from, { type: "packet", parts, checksum: false });
  }
}

/** The UDP half of memberlist's transport: one packet per datagram. */

import dgram, { type RemoteInfo, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIP, isIPv4 } from "node:net";

import type { Packet, Part } from "@quorate/gossip";
import type { NodeId } from "@quorate/kernel";
import { type Address, formatAddress, ListenError, parseAddress, type PeerWarnings, unmapped } from "@quorate/net";

import { decodePacket, encodePacket, type PacketLayers } from "../wire/packet.ts";
import type { TransportCounters } from "./counters.ts";

/**
 * Size of the socket's receive buffer, as in memberlist. It keeps a burst of packets from being lost while the event
 * loop is busy.
 */
const RECEIVE_BUFFER_BYTES = 2 * 1024 * 1024;
/** Prefix of IPv4 addresses on an IPv6 socket. */
const MAPPED = "::ffff:";
/** Outgoing datagrams are dropped while the send queue holds more than this many bytes. */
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

  /**
   * Binds the UDP socket. Returns the bound port, which the system chooses if port 0 was given.
   * @throws ListenError
   */
  async bind({ host, port }: Address): Promise<number> {
    const type = isIP(host) === 6 ? "udp6" : "udp4";
    const socket = dgram.createSocket({
      type,
      // Skip the DNS resolver, because destinations are always IP addresses.
      lookup: (name, _options, done) => {
        const version4 = isIPv4(name);
        done(null, type === "udp6" && version4 ? `${MAPPED}${name}` : name, version4 ? 4 : 6);
      },
    });
    // Listen for the event before binding, because binding to an IP address may complete before the next turn of the
    // event loop.
    const listening = once(socket, "listening");
    socket.bind({ port, address: host, exclusive: true });
    try {
      await listening;
    } catch (error) {
      socket.close();
      // The cast is safe because sockets emit only system errors.
      throw new ListenError({ host, port }, error as NodeJS.ErrnoException);
    }
    try {
      socket.setRecvBufferSize(RECEIVE_BUFFER_BYTES);
    } catch {
      // The system allows only a smaller buffer, so keep the default.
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
    // Drop the packet if the send queue is full, or if its destination has no usable port. Other nodes may announce
    // port 0.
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
    const from = formatAddress({ host: unmapped(address), port });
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

/** Counters of the transport, which metrics read when they are scraped. */

import { type Fault, FAULTS } from "../wire/packet.ts";

/** Reasons for which exchanges over streams fail. */
const STREAM_FAULTS = [
  /** The connection could not be opened. */
  "connect",
  /** The connection was closed before the message was complete. */
  "broken",
  "timeout",
  /** The message was malformed, encrypted with an unknown key, or too large. */
  "message",
  /** There were too many connections. */
  "busy",
] as const;
export type StreamFault = (typeof STREAM_FAULTS)[number];

export class TransportCounters {
  packetsReceived = 0;
  packetBytesReceived = 0;
  packetsSent = 0;
  packetBytesSent = 0;
  /** Datagrams that were not sent, because the send buffer was full or the system rejected the address. */
  packetsDropped = 0;
  streamsAccepted = 0;
  streamsOpened = 0;
  streamBytesReceived = 0;
  streamBytesSent = 0;
  readonly packetFaults: { [F in Fault]: number };
  readonly streamFaults: { [F in StreamFault]: number };

  constructor() {
    this.packetFaults = zeroes(FAULTS);
    this.streamFaults = zeroes(STREAM_FAULTS);
  }
}

function zeroes<K extends string>(keys: readonly K[]): { [key in K]: number } {
  // The cast is needed because the return type of `fromEntries` loses the keys.
  return Object.fromEntries(keys.map((key) => [key, 0])) as { [key in K]: number };
}

/**
 * Measures the round-trip time to each peer, while there are listeners. A probe and its echo use the connections of
 * the groups, so the time includes waiting behind their messages and for both event loops.
 */

import { bool, type Codec, type NodeId, type Reader, struct, uint } from "@quorate/kernel";

import type { Receiver, Transport } from "./transport/transport.ts";

interface Probe {
  readonly isEcho: boolean;
  /** By the clock of the node that measures. */
  readonly sentMicros: number;
}

type Listener = (peer: NodeId, seconds: number) => void;

/** Groups have lower ids. */
const CHANNEL = 1002;
const PROBE_MS = 1000;
const codec: Codec<Probe> = struct<Probe>({ isEcho: bool, sentMicros: uint });

export class RoundTrips implements Receiver {
  private readonly listeners = new Set<Listener>();
  private transport: Transport | undefined;
  /** Runs while there are listeners. */
  private timer: NodeJS.Timeout | undefined;

  /** Called before the transport connects. */
  attach(transport: Transport): void {
    this.transport = transport;
    transport.register(CHANNEL, this);
  }

  /** Calls `listener` for each echo. Returns a function that removes it. */
  listen(listener: Listener): () => void {
    this.listeners.add(listener);
    this.timer ??= setInterval(() => this.probe(), PROBE_MS).unref();
    return () => {
      this.listeners.delete(listener);
      if (this.listeners.size > 0) return;
      clearInterval(this.timer);
      this.timer = undefined;
    };
  }

  accept(from: NodeId, reader: Reader): void {
    const { isEcho, sentMicros } = codec.read(reader);
    if (!isEcho) return this.send(from, { isEcho: true, sentMicros });
    const seconds = Math.max(0, nowMicros() - sentMicros) / 1e6;
    for (const listener of this.listeners) listener(from, seconds);
  }

  private probe(): void {
    for (const peer of this.transport?.links.keys() ?? []) {
      this.send(peer, { isEcho: false, sentMicros: nowMicros() });
    }
  }

  /** Without a connection the message would wait for one, and that time would be measured. */
  private send(peer: NodeId, probe: Probe): void {
    if (this.transport?.links.get(peer)?.isUp !== true) return;
    this.transport.send(peer, CHANNEL, codec, probe);
  }
}

function nowMicros(): number {
  return Math.round(performance.now() * 1000);
}

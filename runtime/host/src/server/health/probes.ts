/**
 * Measures the round-trip time to each peer and reads its clock, once a second. Probes and their echoes use the same
 * connections as the groups, so the measured time includes waiting behind the groups' messages and for both event
 * loops.
 */

import { bool, type Codec, int, type NodeId, type Reader, struct, uint } from "@quorate/kernel";
import type { Logger } from "@quorate/net/logging";

import { CLOCK_TOLERANCE_MS, type ClusterClock } from "../cluster-clock.ts";
import type { Receiver, Transport } from "../transport/transport.ts";

interface Probe {
  readonly isEcho: boolean;
  /** When the probe was sent, on the prober's monotonic clock. The reply carries this value back unchanged. */
  readonly sentMicros: number;
  /** The time of day by the sender's own clock. */
  readonly wallMs: number;
}

type Listener = (peer: NodeId, seconds: number) => void;

/** The id that marks probe messages on the transport. Groups have lower ids, so it cannot collide with theirs. */
const CHANNEL = 1002;
const PROBE_MS = 1000;
/** Number of round trips that are kept for each peer. */
const KEPT = 15;
export const probeCodec: Codec<Probe> = struct<Probe>({ isEcho: bool, sentMicros: uint, wallMs: int });

export class Probes implements Receiver {
  private readonly clock: ClusterClock;
  private readonly logger: Logger;
  private readonly listeners: Iterable<Listener>;
  /** The last round trips in milliseconds, by peer. */
  private readonly recent = new Map<NodeId, readonly number[]>();
  private readonly wrong = new Set<NodeId>();
  private transport: Transport | undefined;
  private timer: NodeJS.Timeout | undefined;

  /** @param listeners - Called with each measured round-trip time. */
  constructor(clock: ClusterClock, logger: Logger, listeners: Iterable<Listener>) {
    this.clock = clock;
    this.logger = logger;
    this.listeners = listeners;
  }

  /** The median of the last round trips to each connected peer, in milliseconds. */
  get roundTripsMs(): ReadonlyMap<NodeId, number> {
    const connected = [...this.recent].filter(([peer]) => this.isUp(peer));
    return new Map(connected.map(([peer, all]) => [peer, all.toSorted((a, b) => a - b)[all.length >> 1]!]));
  }

  /** For each member with a wrong clock, how many milliseconds that clock is ahead. Negative if it is behind. */
  get wrongClocksMs(): ReadonlyMap<NodeId, number> {
    return new Map([...this.clock.offsets()].filter(([member]) => this.wrong.has(member)));
  }

  /** Registers with the transport and starts probing. Call this before the transport connects. */
  attach(transport: Transport): void {
    this.transport = transport;
    transport.register(CHANNEL, this);
    this.timer = setInterval(() => {
      this.clock.retain(transport.links);
      for (const peer of transport.links.keys()) this.sendTo(peer);
    }, PROBE_MS).unref();
  }

  stop(): void {
    clearInterval(this.timer);
  }

  sendTo(peer: NodeId): void {
    this.send(peer, false, nowMicros());
  }

  accept(from: NodeId, reader: Reader): void {
    const { isEcho, sentMicros, wallMs } = probeCodec.read(reader);
    if (!isEcho) {
      this.clock.record(from, wallMs);
      return this.send(from, true, sentMicros);
    }
    const ms = Math.max(0, nowMicros() - sentMicros) / 1000;
    this.clock.record(from, wallMs, ms);
    this.recent.set(from, [...(this.recent.get(from) ?? []), ms].slice(-KEPT));
    for (const listener of this.listeners) listener(from, ms / 1000);
    this.checkClocks();
  }

  /**
   * Sends a probe or its reply, but only if the link is up. Otherwise the time spent waiting for a connection would
   * count as round-trip time.
   */
  private send(peer: NodeId, isEcho: boolean, sentMicros: number): void {
    if (!this.isUp(peer)) return;
    this.transport?.send(peer, CHANNEL, probeCodec, { isEcho, sentMicros, wallMs: Date.now() });
  }

  private isUp(peer: NodeId): boolean {
    return this.transport?.links.get(peer)?.isUp === true;
  }

  private checkClocks(): void {
    for (const [member, offsetMs] of this.clock.offsets()) {
      const differenceMs = Math.abs(offsetMs);
      if (differenceMs > CLOCK_TOLERANCE_MS && !this.wrong.has(member)) {
        this.wrong.add(member);
        const error = `${(differenceMs / 1000).toFixed(1)} s ${offsetMs > 0 ? "ahead of" : "behind"}`;
        this.logger.warn({ member, offsetMs }, `the clock of ${member} is ${error} the others`);
      }
      // Clear the warning only at half the tolerance, so that a clock near the limit does not cause repeated warnings.
      if (differenceMs < CLOCK_TOLERANCE_MS / 2 && this.wrong.delete(member)) {
        this.logger.info({ member }, `the clock of ${member} agrees with the others again`);
      }
    }
  }
}

function nowMicros(): number {
  return Math.round(performance.now() * 1000);
}

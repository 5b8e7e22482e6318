/** Tracks the pings that this node sends on behalf of other members, in answer to their ping-req (SWIM §3.1). */

import type { Context } from "@quorate/kernel";

import type { Address } from "./member.ts";
import type { IndirectPing, SwimVocabulary } from "./messages.ts";

type Ctx = Context<SwimVocabulary>;

export interface RelayedPing {
  /** The sequence number in the requester's indirect ping, which the forwarded ack or the nack must repeat. */
  readonly seq: number;
  readonly requester: Address;
  readonly nack: boolean;
}

/** Maximum number of relayed pings in flight. Further requests are ignored. */
const PINGS_MAX = 4096;

export class RelayedPings {
  private readonly open: Map<number, RelayedPing> = new Map();

  get full(): boolean {
    return this.open.size >= PINGS_MAX;
  }

  /**
   * Remembers a relayed ping and starts its timeout.
   * @param seq - The sequence number of the ping to the target.
   */
  begin(ctx: Ctx, seq: number, from: Address, request: IndirectPing, timeoutMs: number): void {
    const requester = request.source?.address ?? from;
    this.open.set(seq, { seq: request.seq, requester, nack: request.nack });
    ctx.setTimer(`relay:${seq}`, timeoutMs);
  }

  /** Removes and returns a relayed ping, because the target has answered or the ping has timed out. */
  end(ctx: Ctx, seq: number): RelayedPing | undefined {
    const ping = this.open.get(seq);
    if (ping === undefined) return undefined;
    this.open.delete(seq);
    ctx.cancelTimer(`relay:${seq}`);
    return ping;
  }
}

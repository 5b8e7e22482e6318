/**
 * Tracks the request-and-reply exchanges that this node has started over streams. An exchange is either a ping or a
 * push/pull. In a push/pull two nodes swap their whole states, which is how nodes join and how they repair what gossip
 * lost.
 */

import type { Context, RequestId } from "@quorate/kernel";

import { doublings } from "../logarithm.ts";
import type { Address, MemberRecord, Versions } from "./member.ts";
import type { JoinFailure, SwimResponse, SwimVocabulary } from "./messages.ts";

type Ctx = Context<SwimVocabulary>;

export interface Exchange {
  readonly address: Address;
  readonly purpose: "ping" | "repair" | "join";
  /** The join request that this exchange is part of. */
  readonly request?: RequestId;
  /** Whether user events from before the join should be delivered, if a join request has said so. */
  readonly replay?: boolean;
}

/** The progress of a join request, which makes one exchange with each address. */
interface Join {
  readonly pending: number;
  readonly contacted: number;
  readonly failures: readonly JoinFailure[];
}

export class Exchanges {
  private last = 0;
  private readonly open: Map<number, Exchange> = new Map();
  private readonly joins: Map<RequestId, Join> = new Map();

  /** Opens an exchange and starts its timeout. Returns the exchange's number. */
  begin(ctx: Ctx, exchange: Exchange, timeoutMs: number): number {
    const number = ++this.last;
    this.open.set(number, exchange);
    ctx.setTimer(`exchange:${number}`, timeoutMs);
    return number;
  }

  get(number: number): Exchange | undefined {
    return this.open.get(number);
  }

  get hasJoinWithoutReplay(): boolean {
    return this.open.values().some(({ replay }) => replay === false);
  }

  /** Closes an exchange, and returns it if it was still open. */
  end(ctx: Ctx, number: number): Exchange | undefined {
    const exchange = this.open.get(number);
    if (exchange === undefined) return undefined;
    this.open.delete(number);
    ctx.cancelTimer(`exchange:${number}`);
    return exchange;
  }

  /** Returns the ids of the unanswered stream requests (pings and push/pulls) to a node. */
  with(address: Address): readonly number[] {
    return [...this.open].filter(([, each]) => each.address === address).map(([number]) => number);
  }

  /**
   * Starts counting the results of a join request.
   * @param contacted - Number of given addresses that are this node's own, which count as contacted.
   */
  beginJoin(request: RequestId, pending: number, contacted: number): void {
    this.joins.set(request, { pending, contacted, failures: [] });
  }

  /**
   * A join contacts several addresses, and this records the result for one of them. If it was the last, returns the
   * response to the join request.
   * @param reason - Why the exchange failed; `undefined` if it succeeded.
   */
  countForJoin(
    { request, address }: Exchange,
    reason: string | undefined,
  ): (SwimResponse & { readonly type: "joined" }) | undefined {
    const join = request === undefined ? undefined : this.joins.get(request);
    if (request === undefined || join === undefined) return undefined;
    const pending = join.pending - 1;
    const contacted = join.contacted + Number(reason === undefined);
    const failures = reason === undefined ? join.failures : [...join.failures, { address, reason }];
    if (pending > 0) {
      this.joins.set(request, { pending, contacted, failures });
      return undefined;
    }
    this.joins.delete(request);
    return { type: "joined", contacted, failures };
  }
}

/**
 * Larger clusters exchange their full states less often. This returns the factor for the push/pull interval with n =
 * `known` members: 1 for up to 32, and ceil(log2 n - 5) + 1 for more.
 */
export function pushPullScale(known: number): number {
  return known <= 32 ? 1 : doublings(known) - 5 + 1;
}

/**
 * Explains why two member lists cannot form one cluster: some member uses a protocol version that another does not
 * support. Returns `undefined` if they are compatible.
 */
export function incompatibility(mine: readonly MemberRecord[], theirs: readonly MemberRecord[]): string | undefined {
  const used = new Set<Versions>();
  // Members that do not state their versions are ignored.
  for (const members of [mine, theirs]) {
    for (const { state, versions } of members) {
      if (state === "alive" && versions[1] > 0) used.add(versions);
    }
  }
  for (const [min, max, current, layer] of LAYERS) {
    let [floor, ceiling] = [0, Infinity];
    for (const versions of used) {
      floor = Math.max(floor, versions[min]);
      ceiling = Math.min(ceiling, versions[max]);
    }
    for (const versions of used) {
      const version = versions[current];
      if (version < floor || version > ceiling) {
        return `${layer} version ${version} is not understood by all`;
      }
    }
  }
  return undefined;
}

/**
 * For each protocol layer, the indexes of its lowest, highest and current version in {@link Versions}, and its name.
 */
const LAYERS = [
  [0, 1, 2, "protocol"],
  [3, 4, 5, "delegate protocol"],
] as const;

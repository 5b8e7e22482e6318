/**
 * Requests that only the leader can serve: membership changes, leadership transfers and seals. They
 * are forwarded, and the response is sent back. If either message is lost, or the leader changes,
 * the outcome is unknown.
 */

import type { NodeId, RequestId } from "@quorate/kernel";

import type { LogResponse } from "../log/ordered-log.ts";
import type { LeaderRequest, LeaderResponse, PartContext, ReplicaPeerMessage } from "./messages.ts";

type ResponseMessage = Extract<ReplicaPeerMessage, { type: "leaderResponse" }>;

/** The origin of a request: a user of this node, or another node. */
export type Requester =
  | { readonly type: "local"; readonly id: RequestId }
  | { readonly type: "peer"; readonly node: NodeId; readonly incarnation: number; readonly number: number };

/** Maximum number of requests that wait for this node's log. Further ones are not answered. */
const MAX_WAITING = 1000;

export class LeaderRequests {
  /** Who is waiting for each pending request to the local log, by that request's id. */
  private readonly waiting: Map<RequestId, Requester> = new Map();
  /** The ids of this node's requests that were forwarded to the leader, by their forwarding number. */
  private readonly forwarded: Map<number, RequestId> = new Map();
  private numbers = 0;

  /**
   * Forwards a local request to the leader.
   * @param incarnation - How many times this node has started, so that a response from before a restart is ignored.
   */
  forward(ctx: PartContext, incarnation: number, leader: NodeId, id: RequestId, request: LeaderRequest): void {
    const number = ++this.numbers;
    this.forwarded.set(number, id);
    ctx.sendEagerly(leader, { type: "leaderRequest", incarnation, number, request });
  }

  get isFull(): boolean {
    return this.waiting.size >= MAX_WAITING;
  }

  /** Records the requester of a request to the log. */
  wait(id: RequestId, requester: Requester): void {
    this.waiting.set(id, requester);
  }

  /** Passes the log's response on to the requester. Returns false if `id` is not one of the requests tracked here. */
  settle(ctx: PartContext, id: RequestId, response: LogResponse): boolean {
    const requester = this.waiting.get(id);
    if (requester === undefined) return false;
    this.waiting.delete(id);
    const answer = response as LeaderResponse; // The log has no other response to these requests.
    if (requester.type === "local") ctx.reply(requester.id, answer);
    else {
      const { node, incarnation, number } = requester;
      ctx.send(node, { type: "leaderResponse", incarnation, number, answer });
    }
    return true;
  }

  onResponse(ctx: PartContext, incarnation: number, message: ResponseMessage): void {
    const id = this.forwarded.get(message.number);
    if (id === undefined || incarnation !== message.incarnation) return;
    this.forwarded.delete(message.number);
    ctx.reply(id, message.answer);
  }

  /** Rejects the forwarded requests with an unknown outcome, because the leader has changed. */
  abandon(ctx: PartContext, leader: NodeId | undefined): void {
    for (const id of this.forwarded.values()) {
      ctx.reply(id, { type: "rejected", reason: "lostLeadership", leader, definite: false });
    }
    this.forwarded.clear();
  }
}

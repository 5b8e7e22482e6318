/** A single node of a log. The test sends its messages and requests, and inspects what it sends and writes. */

import assert from "node:assert/strict";

import type { NodeId, Position, RequestId } from "@quorate/kernel";

import { RecordingContext } from "./recording-context.fixture.ts";
import type { LogRequest, LogVocabulary, OrderedLog } from "./log/ordered-log.ts";

type Node<L extends LogVocabulary> = OrderedLog<L> &
  Required<Pick<OrderedLog<L>, "recover" | "onTimer" | "onRequest" | "onDurable" | "onIdle">>;

export class LogHarness<
  L extends LogVocabulary & { Message: { readonly type: string } },
  P extends Node<L>,
> extends RecordingContext<L> {
  protected readonly node: P;
  private requests: RequestId = 0;

  constructor(node: P, records: readonly L["Record"][]) {
    super();
    this.node = node;
    for (const record of records) node.recover(record);
    node.onStart(this);
    node.onIdle(this);
  }

  // Events for the node.

  receive(from: NodeId, message: L["Message"]): void {
    this.node.onMessage(this, from, message);
    this.node.onIdle(this);
  }

  fire(timer: L["Timer"]): void {
    assert.ok(this.timers.has(timer), `${timer} is armed`);
    this.timers.delete(timer);
    this.node.onTimer(this, timer);
    this.node.onIdle(this);
  }

  ask(request: LogRequest): RequestId {
    const id = ++this.requests;
    this.node.onRequest(this, id, request);
    this.node.onIdle(this);
    return id;
  }

  propose(text: string): RequestId {
    return this.ask({ type: "propose", data: new TextEncoder().encode(text) });
  }

  /** Completes all writes so far, or those up to `position`. */
  sync(position: Position = this.position): void {
    this.node.onDurable(this, position);
    this.node.onIdle(this);
  }

  // Effects of the node.

  lastTo<T extends L["Message"]["type"]>(to: NodeId, type: T): Extract<L["Message"], { type: T }> {
    const found = this.allTo(to, type).at(-1);
    assert.ok(found !== undefined, `${type} was sent to ${to}`);
    return found;
  }

  allTo<T extends L["Message"]["type"]>(to: NodeId, type: T): readonly Extract<L["Message"], { type: T }>[] {
    // The filter removes all other types of messages.
    return this.sent
      .filter((one) => one.to === to && one.message.type === type)
      .map(({ message }) => message as Extract<L["Message"], { type: T }>);
  }
}

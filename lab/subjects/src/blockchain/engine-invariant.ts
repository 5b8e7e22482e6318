/**
 * Adapts a consensus engine's invariant, so that it checks the engine inside a `SimNode` process. Byzantine nodes are
 * not checked.
 */

import type { Engine } from "@quorate/blockchain";
import type { Invariant, NodeId } from "@quorate/kernel";

import type { SimNode, SimMessage } from "./sim-node.ts";

export class EngineInvariant<E extends Engine> implements Invariant<SimNode<E>> {
  readonly name: string;
  readonly sentence: string;
  private readonly inner: Invariant<E>;

  constructor(inner: Invariant<E>) {
    this.name = inner.name;
    this.sentence = inner.sentence;
    this.inner = inner;
  }

  check(node: NodeId, { engine, isFaulty }: SimNode<E>, restarted: boolean): string | undefined {
    return isFaulty ? undefined : this.inner.check?.(node, engine, restarted);
  }

  checkMessage(node: NodeId, message: SimMessage, { engine, isFaulty }: SimNode<E>): string | undefined {
    if (isFaulty || message.type === "transaction") return undefined;
    // All engines have the same message type, which TypeScript cannot infer here.
    return this.inner.checkMessage?.(node, message as never, engine);
  }
}

/**
 * Buffers proposals and votes for a height that this node has not reached yet. Only each peer's newest messages are
 * kept, so that a faulty peer cannot exhaust memory.
 */

import type { NodeId } from "@quorate/kernel";

import type { Message } from "../messages.ts";

export type HeightMessage = Extract<Message, { readonly type: "proposal" | "votes" }>;

export interface Early {
  readonly from: NodeId;
  readonly message: HeightMessage;
}

/** How many messages of each type are kept per peer. Only one proposal is kept, because it contains a whole block. */
const MOST: { readonly [type in HeightMessage["type"]]: number } = { proposal: 1, votes: 20 };

export class EarlyMessages {
  private all: readonly Early[] = [];

  add(from: NodeId, message: HeightMessage): void {
    const isOfKind = (each: Early): boolean => {
      return each.from === from && each.message.type === message.type;
    };
    const same = this.all.filter(isOfKind);
    const kept = new Set(same.slice(Math.max(0, same.length + 1 - MOST[message.type])));
    this.all = [...this.all.filter((each) => !isOfKind(each) || kept.has(each)), { from, message }];
  }

  /** Removes and returns all buffered messages. */
  take(): readonly Early[] {
    const { all } = this;
    this.all = [];
    return all;
  }
}

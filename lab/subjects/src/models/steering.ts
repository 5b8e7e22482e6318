/** Helpers that steer a run, step by step, to the state in which a search begins. */

import type { LogVocabulary, OrderedLog } from "@quorate/consensus";
import { type NodeId, utf8 } from "@quorate/kernel";
import type { Envelope, Path } from "@quorate/lab/checker";

export type LogRun<L extends LogVocabulary, P extends OrderedLog<L>> = Path<L, P>;

/** Makes a node propose the model's first command. */
export function propose<L extends LogVocabulary, P extends OrderedLog<L>>(path: LogRun<L, P>, node: NodeId): void {
  path.perform({ type: "ask", node, ask: 0, request: { type: "propose", data: utf8("x") } });
}

/** Drops all messages in flight that match. */
export function forget<L extends LogVocabulary, P extends OrderedLog<L>>(
  path: LogRun<L, P>,
  matches: (envelope: Envelope<L>) => boolean = () => true,
): void {
  for (const envelope of path.messages.filter(matches)) path.perform({ type: "drop", ...envelope });
}

/** Whether a message is between these two nodes, in either direction. */
export function isBetween(
  { from, to }: { readonly from: NodeId; readonly to: NodeId },
  one: NodeId,
  other: NodeId,
): boolean {
  return (from === one && to === other) || (from === other && to === one);
}

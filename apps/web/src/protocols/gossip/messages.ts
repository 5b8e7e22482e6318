/** Labels and explanations for gossip messages. */

import type { SerfVocabulary } from "@quorate/gossip";

import type { Explained } from "../display.ts";

type Message = SerfVocabulary["Message"];
type Part = Extract<Message, { type: "packet" }>["parts"][number];

const PURPOSES: Partial<Record<string, string>> = {
  ping: "The sender checks whether the receiver is alive.",
  ack: "The sender confirms that the member that was pinged is alive.",
  "ping it for me": "The sender got no answer from a member, and asks the receiver to try.",
  "no answer": "The sender pinged a member on the receiver's behalf, and got no answer either.",
  news: "The sender passes on an event to a member that it picked at random.",
  "member list": "Two members compare their whole lists, which repairs any news that they missed.",
  "TCP check": "A ping got no answer, so the two members try a TCP connection instead.",
};

/**
 * Returns a message's label. The recording keeps only this, because a thousand nodes send too many messages to keep
 * their contents. A packet may have several parts, and news about a member is the most interesting one.
 */
export function labelOf(sent: unknown): string {
  const message = sent as Message; // Safe: the page passes only this protocol's messages.
  if (message.type === "pushPull") return "member list";
  if (message.type !== "packet") return "TCP check";
  return partLabel(message.parts.find((part) => "incarnation" in part) ?? message.parts[0]!);
}

function partLabel(part: Part): string {
  if ("incarnation" in part) return `${part.node} is ${part.type}`;
  if (part.type === "indirectPing") return "ping it for me";
  if (part.type === "nack") return "no answer";
  return part.type === "user" ? "news" : part.type;
}

export function explain(kept: unknown): Explained {
  const label = String(kept);
  return [label, PURPOSES[label] ?? "The sender passes on what it has heard about a member."];
}

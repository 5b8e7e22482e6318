/** The messages of Zab that may overtake the proposals of a session (kernel K22). */

import type { Message } from "./messages.ts";

const URGENT = new Set<Message["type"]>([
  "notification",
  "followerInfo",
  "leaderInfo",
  "ackEpoch",
  "pong",
  "ended",
  "resigned",
]);

export function urgentForm(message: Message): Message | undefined {
  if (message.type === "ping") return message.sent === 0 ? message : { ...message, sent: 0 };
  return URGENT.has(message.type) ? message : undefined;
}

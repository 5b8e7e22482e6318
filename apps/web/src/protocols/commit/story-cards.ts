/** The cards that the stories of two-phase and three-phase commit share. */

import type { Frame } from "../../play/frame.ts";
import { type Card, type Item, type Request, row } from "../../stories/story.ts";
import type { StateName } from "./names.ts";
import { shownTransaction } from "./transactions.ts";
import type { CommitView } from "./view.ts";

const ITEMS: Partial<Record<StateName, Item>> = {
  prepared: { text: "prepared", tone: "pending" },
  "pre-committed": { text: "pre-committed", tone: "pending" },
  "pre-aborted": { text: "pre-aborted", tone: "pending" },
  committed: { text: "committed", tone: "good" },
  aborted: { text: "aborted", tone: "bad" },
};

/** Starts a transaction that n1 coordinates. */
export const BEGIN: Request = { node: "n1", what: "Start transaction" };

export function card(frame: Frame<CommitView>, id: string): Card {
  const states = (shownTransaction(frame)?.entries ?? []).flatMap((entry) => {
    const isOwn = entry.type === "entered" && entry.node === id && entry.atMs <= frame.atMs;
    return (isOwn && ITEMS[entry.state]) || [];
  });
  const status = { label: "status", items: [states.at(-1) ?? { text: "undecided" }] };
  if (id === "n1" && frame.nodes.length > 1) return { role: "coordinator", tone: "leading", rows: [status] };
  const isLocked = states.at(-1)?.tone === "pending";
  return {
    role: "participant",
    tone: isLocked ? "trying" : undefined,
    rows: [status, row("data", isLocked ? "locked" : "free")],
  };
}

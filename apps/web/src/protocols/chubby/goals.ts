/**
 * The reader's tasks for Chubby. They show how a sequencer (a fencing token) stops a paused lock holder's write, and
 * how a session survives a failover.
 */

import type { Frame } from "../../play/frame.ts";
import type { Goal } from "../display.ts";
import { formerHolders } from "./headline.ts";
import { leasesOf } from "./leases.ts";
import { gracePeriods } from "./grace.ts";
import type { CellView } from "./view.ts";

function hasWrite(frame: Frame, sinceMs: number, isAccepted: boolean): boolean {
  return leasesOf(frame).writes.some((write) => {
    return write.isAccepted === isAccepted && write.atMs > sinceMs && write.atMs <= frame.atMs;
  });
}

export const GOALS: readonly Goal<CellView>[] = [
  {
    title: "Acquire",
    task: "When c1 has a lease, press Acquire.",
    lesson: "The holder now keeps writing to the file server, fs. Each ✓ is an accepted write, with its sequencer.",
    isReached: (frame, sinceMs) => hasWrite(frame, sinceMs, true),
  },
  {
    title: "Pause the holder",
    task: "Click the holder and press Pause, which acts like a long garbage collection. Wait until its lease runs out at the master.",
    lesson:
      "The master ended the session and freed the lock. The paused client knows nothing of this, and is about to write.",
    isReached: (frame) => formerHolders(frame).some((id) => frame.node(id).isPaused),
  },
  {
    title: "Take over",
    task: "Press Acquire, which now goes to the other client, and wait for its first write.",
    lesson: "The new holder has a higher sequencer, and the file server has now seen it.",
    isReached: (frame, sinceMs) => hasWrite(frame, sinceMs, true),
  },
  {
    title: "Resume",
    task: "Resume the paused client.",
    lesson: "It sent the write that it had begun under the lock. The file server rejected the old sequencer.",
    isReached: (frame, sinceMs) => hasWrite(frame, sinceMs, false),
  },
  {
    title: "Grace period",
    task: "Crash two replicas. When a session is in jeopardy, press Repair all before its grace period ends.",
    lesson: "The new master took over all sessions with full leases, so the clients only noticed a delay.",
    isReached: (frame, sinceMs) =>
      [...leasesOf(frame).clients.values()].some((sessions) => {
        return gracePeriods(sessions, frame.atMs).some(({ result, fromMs }) => result === "safe" && fromMs > sinceMs);
      }),
  },
];

/** The reader's tasks for ZooKeeper. They go through the lock recipe, and show what happens when a session expires. */

import type { Goal } from "../display.ts";
import { clientsOf } from "./client-history.ts";
import type { ServerView } from "./view.ts";

export const GOALS: readonly Goal<ServerView>[] = [
  {
    title: "Wait for the lock",
    task: "Client A is taking the lock. Press Lock on client B's card as well.",
    lesson:
      "Each client created a numbered ephemeral znode. The lowest number holds the lock, and the next client watches it.",
    isReached: ({ nodes }) => nodes.some(({ view }) => view?.watches.length),
  },
  {
    title: "Let a session expire",
    task: "Pause the client that holds the lock, and wait for its session timeout.",
    lesson:
      "The client stopped sending pings, so its session expired. That deleted its znodes and triggered the watch, but the client does not know yet.",
    isReached: (frame) => clientsOf(frame).some(({ isExpired }) => isExpired),
  },
  {
    title: "Resume",
    task: "Resume that client, and watch its card.",
    lesson:
      "It believed that it held the lock until a server told it otherwise. That is why a protected resource must check the holder's number.",
    isReached: (frame) => !clientsOf(frame).some(({ isExpired }) => isExpired),
  },
  {
    title: "Lose a server",
    task: "Click a server that a client is connected to, and press Crash.",
    lesson: "The client moved to another server and kept its znodes, because all servers know its session.",
    isReached: ({ events }, sinceMs) => {
      return events.some(({ atMs, text }) => atMs > sinceMs && text.includes("continues its session"));
    },
  },
];

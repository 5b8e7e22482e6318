/** The reader's tasks for ZooKeeper. They go through the lock recipe, and show what happens when a session expires. */

import type { Goal } from "../display.ts";
import { clientsOf } from "./chronicle.ts";
import type { ServerView } from "./view.ts";

export const GOALS: readonly Goal<ServerView>[] = [
  {
    title: "Wait for the lock",
    task: "Client A takes the lock. Press Lock at client B, too.",
    lesson:
      "Each client has created an ephemeral znode with a sequence number. The lowest number holds the lock, and the next one has a watch on it.",
    isReached: ({ nodes }) => nodes.some(({ view }) => view?.watches.length),
  },
  {
    title: "Let a session expire",
    task: "Pause the client that holds the lock, and wait for its session timeout.",
    lesson:
      "Without pings the session has expired. That deleted its ephemeral znodes, and fired the watch. The paused client has learned nothing of it.",
    isReached: (frame) => clientsOf(frame).some(({ isExpired }) => isExpired),
  },
  {
    title: "Resume",
    task: "Resume that client, and watch its card.",
    lesson:
      "It acted as the holder until a server told it of the expiry. So a resource outside of ZooKeeper must check the holder's sequence number.",
    isReached: (frame) => !clientsOf(frame).some(({ isExpired }) => isExpired),
  },
  {
    title: "Lose a server",
    task: "Select the server to which a client is connected, and crash it.",
    lesson:
      "The client has continued its session at another server, with all its znodes. A session belongs to the ensemble, not to a connection.",
    isReached: ({ happenings }, sinceMs) => {
      return happenings.some(
        ({ atMs, text }) => atMs > sinceMs && text.includes("continues its session"),
      );
    },
  },
];

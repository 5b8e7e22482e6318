/** Labels and explanations for Zab's messages. The ZooKeeper display uses them too, because its servers run Zab. */

import type { ZabVocabulary } from "@quorate/consensus/zab";

import type { Explained } from "../display.ts";

const MESSAGES: Partial<Record<string, Explained>> = {
  notification: [
    "election",
    "The sender says which server it supports as the leader: the one with the newest history.",
  ],
  followerInfo: ["my epoch", "A follower tells its new leader the last epoch that it has accepted."],
  leaderInfo: ["new epoch", "The new leader proposes an epoch number that is higher than all earlier ones."],
  ackEpoch: ["epoch accepted", "The follower accepts the new epoch, and will ignore earlier leaders from now on."],
  sync: ["sync", "The new leader tells a follower how to make its history match the leader's."],
  newLeader: ["history sent", "The leader has sent its whole history, and asks the follower to confirm it."],
  upToDate: ["up to date", "A majority has the leader's history, so the follower may serve clients."],
  propose: ["proposal", "The leader asks a follower to save a change on its disk."],
  ack: ["saved", "The follower has the leader's changes on its disk."],
  commit: ["commit", "A majority has saved the change, so the follower may apply it."],
  inform: ["committed change", "The leader sends a change that is already committed."],
  ping: ["ping", "The leader shows that it is alive, so that the follower does not start an election."],
  pong: ["pong", "The follower answers a ping, so the leader knows that it still has this follower."],
  ended: ["start again", "The sender has ended its connection with the receiver, so they have to synchronise again."],
  resigned: ["resigned", "The sender no longer leads, so the receiver should look for a new leader."],
} satisfies Partial<Record<ZabVocabulary["Message"]["type"], Explained>>;

/** Explains a message of Zab itself, or returns `undefined` for any other type. */
export function zabMessage(type: string): Explained | undefined {
  return MESSAGES[type];
}

export function explain(recorded: unknown): Explained {
  const message = recorded as ZabVocabulary["Message"]; // Safe: the page passes only this protocol's messages.
  return (
    zabMessage(message.type) ?? [
      "history repair",
      "A disk has lost changes, and the servers restore them from each other.",
    ]
  );
}

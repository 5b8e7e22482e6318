/** Labels and explanations for the messages of Multi-Paxos. */

import { ballotText, type MultiPaxosVocabulary } from "@quorate/consensus/paxos";

import type { Explained } from "../display.ts";
import { entriesText } from "../log/view.ts";

export function explain(recorded: unknown): Explained {
  const message = recorded as MultiPaxosVocabulary["Message"]; // Safe: the page passes only this protocol's messages.
  switch (message.type) {
    case "poll":
      return [
        "any leader?",
        "The sender has timed out. It asks whether the others still have a leader before it disturbs them.",
      ];
    case "polled":
      return [
        message.hasLeader ? "have a leader" : "no leader",
        "The sender says whether it still hears from a leader.",
      ];
    case "prepare":
      return [
        `prepare ${ballotText(message.ballot)}`,
        "A proposer asks the acceptor to promise that it will reject all lower ballots.",
      ];
    case "promise": {
      const entries = message.runs.flatMap((run) => run.entries);
      const label = entries.length === 0 ? "promise" : `promise, have ${entriesText(entries)}`;
      return [
        label,
        "The acceptor promises to reject all lower ballots, and reports the values that it has already accepted.",
      ];
    }
    case "nack":
      return ["rejected", `The acceptor refuses, because it has promised ballot ${ballotText(message.ballot)}.`];
    case "accept":
      return [
        `accept ${entriesText(message.entries)}`,
        `The proposer asks the acceptor to accept a value in ballot ${ballotText(message.ballot)}.`,
      ];
    case "accepted":
      return ["accepted", "The acceptor has saved the proposed value on its disk."];
    case "chosen":
      return ["chosen", `A majority has accepted the values up to slot ${message.commit}, so they are final.`];
    case "heartbeat":
      return ["heartbeat", "The leader shows that it is alive, so that no other node starts a ballot."];
    case "heartbeatAck":
      return [
        "still here",
        "The acceptor answers a heartbeat, so the leader knows that its ballot is still the highest.",
      ];
    case "takeOver":
      return ["take over", "The leader hands over: it asks the receiver to start a ballot at once."];
    default:
      return [
        "catching up",
        "One of the two nodes lacks values that the other has, and they arrange to transfer them.",
      ];
  }
}

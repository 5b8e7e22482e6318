/** Labels and explanations for Raft's messages. */

import type { RaftVocabulary } from "@quorate/consensus/raft";

import type { Explained } from "../display.ts";
import { entriesText } from "../log/view.ts";

export function explain(recorded: unknown): Explained {
  const message = recorded as RaftVocabulary["Message"]; // Safe: the page passes only this protocol's messages.
  switch (message.type) {
    case "requestVote":
      return message.pre
        ? [
            "pre-vote?",
            "Before it starts an election, the sender checks whether it could win. This changes nothing yet.",
          ]
        : ["vote for me?", `The sender wants to lead term ${message.term}, and asks for the receiver's vote.`];
    case "vote": {
      const answer = message.granted ? "yes" : "no";
      return message.pre
        ? [`pre-vote: ${answer}`, "The sender says whether it would vote for the receiver in an election."]
        : [
            `vote: ${answer}`,
            "The sender answers a candidate. It votes yes at most once per term, and only if the candidate's log is not behind its own.",
          ];
    }
    case "append":
      return message.entries.length === 0
        ? ["log check", "The leader says how far its log is committed, and checks that the follower's log matches."]
        : [`store ${entriesText(message.entries)}`, "The leader asks a follower to add entries to its log."];
    case "appended":
      return ["stored", `The follower has the leader's log on disk up to entry ${message.index}.`];
    case "refused":
      return ["log differs", "The follower's log does not match here, so the leader has to send earlier entries."];
    case "heartbeat":
      return ["heartbeat", "The leader shows that it is alive, which restarts the follower's election timer."];
    case "heartbeatAck":
      return ["still here", "The follower answers a heartbeat, so the leader knows that it still has this follower."];
    case "timeoutNow":
      return ["take over", "The leader hands over: it asks the receiver to start an election at once."];
    default:
      return ["log repair", "A disk has lost log entries, and the nodes restore them from each other."];
  }
}

/** Raft in the words of its paper. */

import type { RaftVocabulary } from "@quorate/consensus/raft";
import type { NodeId } from "@quorate/kernel";
import { raft as subject } from "@quorate/specs/raft";

import type { Display } from "../display.ts";
import type { Sentence } from "../../play/recordable.ts";
import { logDisplay } from "../log/display.ts";
import type { LogView } from "../log/view.ts";

export const display: Display<LogView> = logDisplay({
  subject,
  title: "Raft",
  term: "term",
  timerText: "election timer",
  support: "voted for it",
  kinds: {
    requestVote: "vote",
    vote: "vote",
    append: "data",
    appended: "data",
    refused: "data",
    heartbeat: "heartbeat",
    heartbeatAck: "heartbeat",
  },
  replies: new Set(["vote", "appended", "refused", "heartbeatAck"]),
  sentence: (node, note) => sentence(node, note as RaftVocabulary["Note"]),
});

function sentence(node: NodeId, note: RaftVocabulary["Note"]): Sentence | undefined {
  switch (note.type) {
    case "campaigning":
      return note.pre
        ? {
            text: `${node} has no leader, and asks whether it could win term ${note.term}`,
            isMajor: false,
          }
        : {
            text: `${node} is a candidate, and requests votes for term ${note.term}`,
            isMajor: true,
          };
    case "elected":
      return { text: `${node} is the leader of term ${note.term}`, isMajor: true };
    case "steppedDown":
      return {
        text:
          note.reason === "quorumLost"
            ? `${node} reaches no majority, and steps down`
            : `${node} learns of a later term, and steps down`,
        isMajor: true,
      };
    case "truncated":
      return {
        text: `${node} removes the entries from ${note.from} on: its leader has others`,
        isMajor: true,
      };
    default:
      return undefined;
  }
}

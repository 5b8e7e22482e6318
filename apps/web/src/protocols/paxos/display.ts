/** Multi-Paxos in the words of its papers. */

import type { MultiPaxosVocabulary } from "@quorate/consensus/paxos";
import type { NodeId } from "@quorate/kernel";
import { paxos as subject } from "@quorate/specs/paxos";

import type { Display } from "../display.ts";
import type { Sentence } from "../../play/recordable.ts";
import { logDisplay } from "../log/display.ts";
import type { LogView } from "../log/view.ts";

export const display: Display<LogView> = logDisplay({
  subject,
  title: "Multi-Paxos",
  term: "round",
  timerText: "election timer",
  support: "promised to accept its proposals",
  kinds: {
    poll: "vote",
    polled: "vote",
    prepare: "vote",
    promise: "vote",
    nack: "vote",
    accept: "data",
    accepted: "data",
    chosen: "data",
    heartbeat: "heartbeat",
    heartbeatAck: "heartbeat",
  },
  replies: new Set(["polled", "promise", "nack", "behind", "accepted", "heartbeatAck"]),
  sentence: (node, note) => sentence(node, note as MultiPaxosVocabulary["Note"]),
});

function sentence(node: NodeId, note: MultiPaxosVocabulary["Note"]): Sentence | undefined {
  switch (note.type) {
    case "polling":
      return {
        text: `${node} has no leader, and asks whether the others have one`,
        isMajor: false,
      };
    case "preparing":
      return {
        text: `${node} prepares round ${note.term}, and asks for promises (phase 1)`,
        isMajor: true,
      };
    case "elected":
      return {
        text: `${node} has promises of a majority, and leads round ${note.term}`,
        isMajor: true,
      };
    case "steppedDown":
      return {
        text:
          note.reason === "quorumLost"
            ? `${node} reaches no majority, and steps down`
            : `${node} learns of a higher ballot, and steps down`,
        isMajor: true,
      };
    case "filled":
      return { text: `${node} fills the gap at slot ${note.index} with a no-op`, isMajor: true };
    default:
      return undefined;
  }
}

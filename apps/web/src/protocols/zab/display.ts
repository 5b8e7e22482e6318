/** Zab in the words of its paper and of ZooKeeper. */

import type { ZabVocabulary } from "@quorate/consensus/zab";
import type { NodeId } from "@quorate/kernel";
import { zab as subject } from "@quorate/specs/zab";

import type { Display } from "../display.ts";
import type { Sentence } from "../../play/recordable.ts";
import { logDisplay } from "../log/display.ts";
import type { LogView } from "../log/view.ts";

export const display: Display<LogView> = logDisplay({
  subject,
  title: "Zab",
  term: "epoch",
  timerText: "time until the node looks for a leader",
  support: "voted for it",
  kinds: {
    notification: "vote",
    followerInfo: "vote",
    leaderInfo: "vote",
    ackEpoch: "vote",
    newLeader: "data",
    sync: "data",
    propose: "data",
    ack: "data",
    inform: "data",
    commit: "data",
    upToDate: "data",
    ping: "heartbeat",
    pong: "heartbeat",
  },
  replies: new Set(["ackEpoch", "ack", "pong"]),
  sentence: (node, note) => sentence(node, note as ZabVocabulary["Note"]),
});

function sentence(node: NodeId, note: ZabVocabulary["Note"]): Sentence | undefined {
  switch (note.type) {
    case "looking":
      return { text: `${node} looks for a leader, and sends its vote to all nodes`, isMajor: true };
    case "following":
      return { text: `${node} follows ${note.leader}`, isMajor: false };
    case "discovering":
      return {
        text: `${node} has the votes of a majority, and collects their epochs (discovery)`,
        isMajor: true,
      };
    case "synchronising":
      return {
        text: `${node} sends its history to the followers of epoch ${note.epoch} (synchronisation)`,
        isMajor: false,
      };
    case "established":
      return { text: `${node} is the established leader of epoch ${note.epoch}`, isMajor: true };
    case "steppedDown":
      return {
        text:
          note.reason === "quorumLost"
            ? `${node} reaches no majority, and resigns`
            : `${node} resigns: ${note.reason}`,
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

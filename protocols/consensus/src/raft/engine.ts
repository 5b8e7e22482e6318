import { unreachable } from "@quorate/kernel";

import type { Engine } from "../engine.ts";
import { leaderDefaults } from "../leader/settings.ts";
import type { Message, RaftVocabulary, Record } from "./messages.ts";
import { Raft } from "./raft.ts";
import { messageCodec, recordCodec } from "./wire.ts";

const URGENT = new Set<Message["type"]>(["requestVote", "vote", "heartbeat", "heartbeatAck"]);

export const raftEngine: Engine<RaftVocabulary> = {
  create: (initial, settings) => new Raft({ ...leaderDefaults(initial), ...settings }),
  messages: messageCodec,
  messageTags: [1, 20],
  records: recordCodec,
  recordTags: [1, 10],
  placeholderOf,
  urgent: (message) => (URGENT.has(message.type) ? message : undefined),
};

/**
 * Returns the placeholder that recovery uses instead of a damaged record. For damaged entries, it holds only their
 * terms (raft-R36). A damaged vote cannot be replaced, because the node could then vote twice.
 */
function placeholderOf(record: Record): Record | undefined {
  switch (record.type) {
    case "entries": {
      const { index, entries } = record;
      return { type: "damaged", index, terms: entries.map(({ term }) => term) };
    }
    case "damaged":
      return record;
    case "repaired":
      return { ...record, entries: [] };
    case "state":
    case "base":
    case "snapshot":
      return undefined;
    default:
      return unreachable(record);
  }
}

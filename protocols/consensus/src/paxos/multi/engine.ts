import type { Engine } from "../../engine.ts";
import { multiPaxosDefaults } from "./config.ts";
import { placeholderOf } from "./damage.ts";
import { type MultiPaxosVocabulary, urgentForm } from "./messages.ts";
import { MultiPaxos } from "./multi-paxos.ts";
import { messageCodec, recordCodec } from "./wire.ts";

export const paxosEngine: Engine<MultiPaxosVocabulary> = {
  create: (initial, settings) => new MultiPaxos({ ...multiPaxosDefaults(initial), ...settings }),
  messages: messageCodec,
  messageTags: [21, 40],
  records: recordCodec,
  recordTags: [11, 20],
  placeholderOf,
  urgent: urgentForm,
};

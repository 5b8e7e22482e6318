import type { Engine } from "../engine.ts";
import { zabDefaults } from "./config.ts";
import type { ZabVocabulary } from "./messages.ts";
import { placeholderOf } from "./repair.ts";
import { urgentForm } from "./urgent.ts";
import { messageCodec, recordCodec } from "./wire.ts";
import { Zab } from "./zab.ts";

export const zabEngine: Engine<ZabVocabulary> = {
  create: (initial, settings) => new Zab({ ...zabDefaults(initial), ...settings }),
  repeatsVotes: true,
  messages: messageCodec,
  messageTags: [41, 60],
  records: recordCodec,
  recordTags: [21, 30],
  placeholderOf,
  urgent: urgentForm,
};

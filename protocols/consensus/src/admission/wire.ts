/** The encodings of the admission process's messages and records. */

import { bool, type Codec, type Fields, list, option, struct, text, uint, union } from "@quorate/kernel";

import { configurationCodec } from "../log/entry.ts";
import { diskStateCodec, lineageFields } from "./disk-state.ts";
import type { AdmissionMessage, Ban, Charter, Founder, Knowledge, Origin, Page, Roster } from "./vocabulary.ts";

const names = list(text);
const founders = list(struct<Founder>({ name: text, round: uint, directory: text, sinceMs: uint }));
const origin = struct<Origin>({ state: text, replaces: names, terms: text });

const knowledgeFields: Fields<Knowledge> = {
  name: text,
  seed: text,
  ...lineageFields,
  view: founders,
  charter: option(struct<Charter>({ id: text, founders: names, disks: founders, origin, resumedMs: option(uint) })),
  diskId: text,
  hasServed: bool,
  ledRunMs: uint,
  rosters: list(
    struct<Roster>({
      group: uint,
      initial: configurationCodec,
      configuration: configurationCodec,
      index: uint,
      isCertain: bool,
    }),
  ),
  sightings: list(struct({ diskId: text, state: diskStateCodec })),
};

export const pageCodec: Codec<Page> = struct<Page>({
  ...knowledgeFields,
  isEntered: bool,
  ban: option(
    union<Ban>({
      outdated: [1, { peer: text }],
      superseded: [2, { peer: text, cluster: text }],
      retired: [3, { peer: text }],
    }),
  ),
});

export const admissionMessageCodec: Codec<AdmissionMessage> = union<AdmissionMessage>({
  report: [
    1,
    {
      ...knowledgeFields,
      to: text,
      run: text,
      sequence: uint,
      challenge: text,
      echo: text,
      answers: text,
      accepts: text,
      abstains: bool,
      hasLeader: bool,
      founders: names,
      origin,
      end: option(struct({ term: uint, index: uint })),
      vote: text,
      address: text,
      contacts: list(struct({ name: text, address: text })),
      entrants: names,
    },
  ],
  stranger: [2, { name: text, echo: text, answers: text, replaces: names }],
  position: [3, { run: text, position: uint }],
});

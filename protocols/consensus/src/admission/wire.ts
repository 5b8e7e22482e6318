/** The encodings of the admission process's messages and records. */

import { bool, type Codec, type Fields, list, option, struct, text, uint, union } from "@quorate/kernel";

import { configurationCodec } from "../log/entry.ts";
import { diskProgressCodec, runHistoryFields } from "./disk-progress.ts";
import type {
  AdmissionMessage,
  Quarantine,
  ClusterIdentity,
  FoundingDisk,
  Knowledge,
  Origin,
  PersistentState,
  GroupMembership,
} from "./vocabulary.ts";

const names = list(text);
const founders = list(struct<FoundingDisk>({ name: text, round: uint, directory: text, sinceMs: uint }));
const origin = struct<Origin>({ state: text, replaces: names, settings: text });

const knowledgeFields: Fields<Knowledge> = {
  name: text,
  clusterToken: text,
  ...runHistoryFields,
  view: founders,
  cluster: option(
    struct<ClusterIdentity>({ id: text, founders: names, disks: founders, origin, resumedMs: option(uint) }),
  ),
  diskId: text,
  hasServed: bool,
  leaderRunMs: uint,
  memberships: list(
    struct<GroupMembership>({
      group: uint,
      initial: configurationCodec,
      configuration: configurationCodec,
      index: uint,
      isAgreed: bool,
    }),
  ),
  lastSeen: list(struct({ diskId: text, progress: diskProgressCodec })),
};

export const persistentStateCodec: Codec<PersistentState> = struct<PersistentState>({
  ...knowledgeFields,
  isAdmitted: bool,
  quarantine: option(
    union<Quarantine>({
      outdated: [1, { peer: text }],
      secondCluster: [2, { peer: text, clusterId: text }],
      clusterReplaced: [3, { peer: text }],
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
      isQuarantined: bool,
      hasLeader: bool,
      founders: names,
      origin,
      end: option(struct({ term: uint, index: uint })),
      approvedPlan: text,
      address: text,
      contacts: list(struct({ name: text, address: text })),
      proposedIds: names,
    },
  ],
  wrongNode: [2, { name: text, echo: text, answers: text, replaces: names }],
  position: [3, { run: text, position: uint }],
});

/**
 * Describes Zab to the simulator. It runs the production class without a replica, with a small key-value store on its
 * log.
 */

import {
  Zab,
  type ZabConfig,
  zabDefaults,
  zabEngine,
  zabFormat,
  zabInvariants,
  type ZabVocabulary,
} from "@quorate/consensus/zab";
import type { Subject } from "@quorate/lab";

import { logSubject } from "../log/subject.ts";
import { zabBugs } from "./bugs.ts";

export const zab: Subject<ZabVocabulary, Zab> = logSubject<ZabVocabulary, Zab, ZabConfig>({
  name: "zab",
  summary: "Zab with fast leader election, sessions, ReadIndex, leases and leadership transfer",
  marks: [
    { name: "elected", text: "a leader is established" },
    { name: "re-elected", text: "a leader is established in a later epoch" },
    { name: "quorum-lost", text: "a leader resigns because it reaches no quorum" },
    { name: "outdated", text: "an elected node resigns because a follower has a newer history" },
    { name: "deposed-with-tail", text: "a leader resigns with uncommitted entries" },
    { name: "diff", text: "a leader sends a member its missing entries" },
    { name: "trunc", text: "a member drops entries that its leader does not have" },
    { name: "session-ended", text: "a follower ends its session because a message is missing" },
    { name: "inherited", text: "an entry of an earlier epoch is committed" },
  ],
  bugs: zabBugs,
  messageRules: ["zab-H5", "zab-H9", "zab-H11"],
  oldCopyBreaks: ["zab-B14", "zab-B19", "zab-H5", "zab-H8", "zab-H10"],
  format: zabFormat(),
  engine: zabEngine,
  invariants: zabInvariants,
  configure: (voters, common) => ({ ...zabDefaults({ voters }), ...common }),
  create: (config) => new Zab(config),
  markOf: (note) => {
    if (note.type === "synchronised") return note.mode === "snap" ? undefined : note.mode;
    if (note.type === "sessionEnded") return "session-ended";
    if (note.type !== "steppedDown") return undefined;
    if (note.reason === "quorumLost") return "quorum-lost";
    return note.reason === "outdated" ? "outdated" : undefined;
  },
});

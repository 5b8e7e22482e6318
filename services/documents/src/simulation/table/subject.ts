/**
 * `quorate simulate document-table`: the store and the gateway on a table. SQL, sockets and cursors are not simulated.
 */

import { serviceSubject, type Subject } from "@quorate/simulation";

import { BUGS } from "./bugs.ts";
import { type Run, TableWorkload } from "./workload.ts";

export const subject: Subject = serviceSubject({
  name: "document-table",
  version: 1,
  summary: "documents whose log is a table: snapshots, revocations and failovers that lose commits",
  engine: "raft",
  guarantees: [
    {
      name: "agreement",
      sentence: "an instance has each document as the committed entries make it, also after a failover",
    },
    { name: "durability", sentence: "an acknowledged edit is committed" },
    { name: "fresh-reads", sentence: "a read includes all that was committed before it began" },
    { name: "one-content", sentence: "first contents, writes and replacements never mix" },
    { name: "deletion", sentence: "only a write or a replacement creates a deleted document again" },
    { name: "revocation", sentence: "no edit is committed after its author's revocation" },
  ],
  marks: [
    { name: "commits-lost", text: "a failover loses entries" },
    { name: "started-over", text: "an instance starts over" },
    { name: "snapshot-fetched", text: "a document is read from its snapshot" },
  ],
  bugs: BUGS,
  open: (run: Run) => new TableWorkload(run),
});

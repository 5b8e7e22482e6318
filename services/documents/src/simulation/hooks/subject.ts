/** `quorate simulate document-hooks`: the store and the gateway with an application. HTTP and signatures are not simulated. */

import { serviceSubject, type Subject } from "@quorate/simulation";

import { GUARANTEES, type Run } from "./application.ts";
import { BUGS } from "./bugs.ts";
import { TABLE_GUARANTEES } from "./shared-table.ts";
import { HooksWorkload } from "./workload.ts";

export const subject: Subject = serviceSubject({
  name: "document-hooks",
  version: 5,
  summary: "hooks of documents: first content, delivery of changes, revocations",
  engine: "raft",
  parameters: {
    pauseMs: {
      summary: "mean time between two actions of users",
      fallback: 200,
      min: 2,
      max: 10_000,
      swarm: [200, 400, 800],
    },
  },
  guarantees: [...GUARANTEES, ...TABLE_GUARANTEES],
  marks: [
    { name: "delivered-again", text: "a change is delivered twice" },
    { name: "reloaded", text: "a dropped document is loaded again" },
    { name: "replaced", text: "a document that instances share is replaced" },
    { name: "overwritten", text: "a document that instances share is replaced or deleted in its turn" },
    { name: "resent", text: "a row that has lost its commits is stored again" },
    { name: "revoked", text: "a user or a document is revoked" },
  ],
  bugs: BUGS,
  open: (run: Run) => new HooksWorkload(run),
});

/**
 * `quorate simulate document-hooks`: the store and the gateway with an application. HTTP and signatures are not
 * simulated.
 */

import { serviceSubject, type Subject } from "@quorate/simulation";

import { GUARANTEES, type Run } from "./application.ts";
import { BUGS } from "./bugs.ts";
import { HooksWorkload } from "./workload.ts";

export const subject: Subject = serviceSubject({
  name: "document-hooks",
  version: 6,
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
  guarantees: GUARANTEES,
  marks: [
    { name: "delivered-again", text: "a change is delivered twice" },
    { name: "reloaded", text: "an unloaded document is loaded again" },
    { name: "revoked", text: "a user or a document is revoked" },
  ],
  bugs: BUGS,
  open: (run: Run) => new HooksWorkload(run),
});

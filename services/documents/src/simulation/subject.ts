/**
 * `quorate simulate documents`: the store, the gateway with its sessions and acknowledgements, and the sync protocol of
 * our client. WebSockets, signatures of tokens and awareness states are not simulated.
 */

import { serviceSubject, type Subject } from "@quorate/simulation";

import { BUGS } from "./bugs.ts";
import { GUARANTEES } from "./checker.ts";
import type { Run } from "./link-channel.ts";
import { DocumentsWorkload } from "./workload.ts";

export const subject: Subject = serviceSubject({
  name: "documents",
  version: 4,
  summary: "shared documents: edits, their order, acknowledgements, tokens and restores",
  engine: "raft",
  parameters: {
    editors: { summary: "clients of the document", fallback: 3, min: 1, max: 20, swarm: [2, 3, 4] },
    pauseMs: {
      summary: "mean time between two actions of users",
      fallback: 200,
      min: 2,
      max: 10_000,
      swarm: [400, 1000, 2000, 2000],
    },
    partBytes: {
      summary: "length from which updates and commands are split",
      fallback: 200,
      min: 50,
      max: 1 << 16,
      swarm: [100, 400],
    },
  },
  guarantees: GUARANTEES,
  marks: [
    { name: "retried", text: "a client connects with edits that are not acknowledged" },
    { name: "split", text: "an update of several entries is applied" },
    { name: "token-refused", text: "a renewed token is refused" },
    { name: "version-restored", text: "a version is restored" },
    { name: "restores-overlap", text: "a restore is executed while another one runs" },
  ],
  bugs: BUGS,
  open: (run: Run) => new DocumentsWorkload(run),
});

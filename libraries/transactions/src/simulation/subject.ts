/**
 * Transactions across databases for `quorate simulate transactions`. Recovery and the steps of a commit are the
 * production classes. The databases with their drivers are models, and each node is an instance of the application.
 */

import { plainText } from "@quorate/kernel";
import type { Subject } from "@quorate/lab";

import { BUGS } from "./bugs.ts";
import { GUARANTEES } from "./checker.ts";
import { type InstanceVocabulary, SimulatedInstance } from "./instance.ts";
import { TransactionWorkload } from "./workload.ts";

export const subject: Subject<InstanceVocabulary, SimulatedInstance> = {
  name: "transactions",
  version: 4,
  summary: "transactions across databases that lose replies, crash and fail over",
  parameters: {
    nodes: { summary: "number of instances that run recovery", fallback: 3, min: 1, max: 9, swarm: [1, 2, 3] },
    pauseMs: {
      summary: "longest time between two bursts of transactions",
      fallback: 600,
      min: 1,
      max: 5000,
      swarm: [600, 2500, 2500, 2500],
    },
  },
  invariants: () => GUARANTEES,
  marks: [
    { name: "committed", text: "a client receives a commit" },
    { name: "aborted", text: "a commit without an answer turns out to be aborted" },
    { name: "unknown", text: "a commit ends with an unknown outcome" },
    { name: "forgotten", text: "an outcome is no longer stored" },
    { name: "lost-reply", text: "a request to a participant or its reply is lost" },
    { name: "fail-over", text: "a standby takes over without the last writes" },
    { name: "recovery-committed", text: "recovery commits a branch" },
    { name: "recovery-aborted", text: "recovery rolls a branch back" },
    { name: "abandoned", text: "recovery sees that a deciding session has ended without a commit" },
    { name: "undecidable", text: "recovery reports a branch whose outcome it cannot find out" },
    { name: "late-commit", text: "a run waits for a branch whose transaction has committed in another database" },
    { name: "swept", text: "old marker rows are removed" },
  ],
  bugs: BUGS,
  format: {
    message: plainText,
    record: plainText,
    request: ({ text }) => `reply of ${text}`,
    response: plainText,
    output: plainText,
    note: plainText,
    state: () => "",
  },
  open(settings, bug) {
    const nodes = Array.from({ length: settings["nodes"]! }, (_, index) => `n${index + 1}`);
    let workload: TransactionWorkload;
    return {
      nodes,
      // Instances keep no state, so one of them is enough.
      tolerates: { lost: nodes.length - 1, driftPermille: 100, clockSteps: true, wipe: true },
      releases: 1,
      recoveryMs: 30_000,
      workload: (view) => (workload = new TransactionWorkload(view, settings, bug)),
      create(node) {
        const { view, models } = workload;
        // A reply to an instance that has crashed must not reach its successor.
        const instance = new SimulatedInstance(models, (reply) => {
          if (view.process(node) === instance) view.request(node, reply);
        });
        return instance;
      },
    };
  },
};

/**
 * Compares the consensus engines in virtual time: the cost of a batch in each, compared with
 * theory. The results are the same on every machine.
 *
 *     npm run bench -w bench -- engines
 */

import { COMMAND_BYTES, costOf, everyLoad } from "./engine-costs.ts";
import { theoryOf } from "./engine-theory.ts";
import { report } from "../report.ts";

report(
  `Cost of a batch of ${COMMAND_BYTES}-byte commands, counted`,
  everyLoad().map((load) => {
    const { engine, nodes, outstanding, pace } = load;
    const cost = costOf(load);
    const theory = theoryOf(load);
    const copies = outstanding * (nodes - 1);
    return {
      pace,
      nodes,
      commands: outstanding,
      engine,
      messages: cost.messages,
      "in theory": theory.messages,
      "messages a command": (cost.messages / outstanding).toFixed(2),
      "bytes a command and follower": (cost.bytes / copies).toFixed(1),
      syncs: cost.syncs,
      "syncs a command": (cost.syncs / outstanding).toFixed(3),
      "round trips": cost.roundTrips,
      "syncs in line": cost.syncsInLine,
    };
  }),
);

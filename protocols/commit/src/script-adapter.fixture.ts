/** Settings and requests of commit protocols in scripts. The script also gives the responses of the resources. */

import type { NodeId } from "@quorate/kernel";
import type { ScriptAdapter } from "@quorate/lab";

import type { CommitRequest, CommitVocabulary } from "./atomic-commit.ts";
import type { Vote } from "./outcome.ts";
import type { CommitNode } from "./commit-node.ts";
import { commitFormat } from "./format.ts";
import { commitInvariants } from "./invariants.ts";
import { PaxosCommit } from "./paxos-commit.ts";
import { ThreePhaseCommit } from "./three-phase-commit.ts";
import { type Presumption, TwoPhaseCommit } from "./two-phase-commit.ts";

function parseRequest([verb, tx = "", ...rest]: readonly string[]): CommitRequest {
  switch (verb) {
    case "begin":
      return { type: "begin" };
    case "commit":
      return { type: "commit", tx, participants: rest };
    case "vote":
      return { type: "vote", tx, vote: rest[0] as Vote }; // Scripts contain only valid votes.
    case "abort":
    case "applied":
      return { type: verb, tx };
    default:
      throw new Error("the requests are begin, commit, abort, vote or applied");
  }
}

/** Creates a node from a script's settings: the protocol, such as `protocol=two-phase`, and that protocol's options. */
function create(_id: NodeId, _nodes: readonly NodeId[], settings: ReadonlyMap<string, string>): CommitNode {
  const protocol = settings.get("protocol") ?? "two-phase";
  switch (protocol) {
    case "two-phase":
      return new TwoPhaseCommit({
        presumption: (settings.get("presumption") ?? "abort") as Presumption,
        cooperative: settings.get("cooperative") === "yes",
      });
    case "three-phase":
      return new ThreePhaseCommit({ quorum: settings.get("quorum") !== "no" });
    case "paxos":
      return new PaxosCommit({
        acceptors: settings.get("acceptors")!.split(","),
        fast: settings.get("fast") === "yes",
      });
    default:
      throw new Error(`there is no protocol ${protocol}`);
  }
}

export const commitScriptAdapter = (): ScriptAdapter<CommitVocabulary, CommitNode> => ({
  create,
  parseRequest,
  format: commitFormat,
  invariants: commitInvariants(),
});

/**
 * Planted bugs, which the simulator must find. Each makes one change to a running gateway. A bug that names a commit
 * really existed in this service until that commit.
 */

import type { Bug, GatewayHost } from "@quorate/simulation";

import type { GatewayCore } from "../gateway/core.ts";
import { requestCommand, TAG } from "../state/commands.ts";
import type { EtcdStore } from "../state/store.ts";
import { METHODS } from "../wire/methods.ts";

interface PlantedBug extends Bug {
  plant(host: GatewayHost<EtcdStore>, core: GatewayCore): void;
}

const scenarios = ["partitions", "swarm"];

export const BUGS: readonly PlantedBug[] = [
  {
    name: "confirmation-skips-events",
    sentence: "the confirmation of a watch names a revision before its unsent events (e1078ab3)",
    breaks: ["watches"],
    scenarios,
    plant({ machine }, { headers }) {
      const at = headers.at.bind(headers);
      headers.at = () => at(machine.revision);
    },
  },
  {
    name: "compaction-overtakes-watchers",
    sentence: "synced watchers receive events before these are compacted (9194fad6)",
    breaks: ["watches"],
    scenarios,
    plant({ machine }) {
      const pin = machine.pin.bind(machine);
      machine.pin = () => {
        const lost = pin();
        return Object.defineProperty(lost, "isLost", { get: () => lost.blocksSweep, set() {} });
      };
    },
  },
  {
    name: "cancelled-call-frees-lock",
    sentence: "a cancelled call for a lock leaves the key that a later call has put (35f6a8d4)",
    breaks: ["locks"],
    scenarios,
    plant({ group }) {
      const submit = group.submit.bind(group);
      group.submit = (command, onResponse) => submit(withUnguardedDeletion(command), onResponse);
    },
  },
  {
    name: "leases-age-without-leader",
    sentence: "time without a leader does not count towards expiry (f54e801d)",
    breaks: ["leases"],
    scenarios: ["cut-new-leaders", "partitions"],
    settings: { lockPercent: 90, clients: 6, nodes: 3 },
    plant({ group, node }) {
      const status = group.status.bind(group);
      group.status = () => ({ ...status(), leader: node });
    },
  },
  {
    name: "progress-overtakes-events",
    sentence: "a progress notification follows all events up to its revision (etcd's issue 15220)",
    breaks: ["watches"],
    scenarios,
    plant(_host, { watches }) {
      watches.hub.hasSeenAll = () => true;
    },
  },
  {
    name: "reads-locally",
    sentence: "a read waits for the leader's commit index (Raft thesis §6.4)",
    breaks: ["linearizability", "snapshot-reads"],
    scenarios,
    plant({ group }) {
      const whenReadable = group.whenReadable.bind(group);
      group.whenReadable = (_level, onResponse) => whenReadable("local", onResponse);
    },
  },
  {
    name: "serves-before-catching-up",
    sentence: "a restarted member answers no client until it has caught up once (replica-S25)",
    breaks: ["monotonic-reads"],
    scenarios: ["crash-unsynced", "swarm"],
    plant(_host, { room }) {
      room.mustWait = () => false;
    },
  },
  {
    name: "trusts-its-disk",
    sentence: "a member may have shown more than its own disk holds (replica-S25)",
    breaks: ["monotonic-members"],
    scenarios: ["crash-unsynced", "swarm"],
    plant({ group }) {
      const hasReplayedLog = (): boolean => group.appliedIndex >= group.log.commitIndex;
      Object.defineProperty(group, "hasCaughtUp", { get: hasReplayedLog });
    },
  },
  {
    name: "lends-no-values",
    sentence: "a member sends its copy of a value to one that has lost it (replica-S22)",
    breaks: ["shared-copies"],
    scenarios,
    settings: { damagePermille: 50, nodes: 3 },
    plant({ machine }) {
      machine.copyValue = () => undefined;
    },
  },
  {
    name: "writes-twice",
    sentence: "a request is executed at most once (Raft thesis §6.3)",
    breaks: ["linearizability"],
    scenarios,
    plant({ group }) {
      const submit = group.submit.bind(group);
      const unanswered = new Set<Uint8Array>();
      group.submit = (command, onResponse) => {
        if (command[0] === TAG.put) unanswered.add(command);
        return submit(command, (response) => {
          unanswered.delete(command);
          onResponse(response);
        });
      };
      group.listen(({ type }) => {
        if (type === "role") for (const command of unanswered) submit(command, () => {});
      });
    },
  },
];

/**
 * Removes the condition from the transaction that deletes a cancelled Lock call's key, so that the key is always
 * deleted.
 */
function withUnguardedDeletion(command: Uint8Array): Uint8Array {
  if (command[0] !== TAG.txn) return command;
  const txn = METHODS.txn.request.decode(command.subarray(1));
  if (txn.success[0]?.request?.type !== "requestDeleteRange") return command;
  return requestCommand("txn", METHODS.txn.request.toBytes({ ...txn, compare: [] }));
}

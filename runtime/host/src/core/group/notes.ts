/** Turns a group's notes (the events that its protocol reports) into log messages for operators. */

import type { LeaderNote, ReplicaNote, VirtualLogNote } from "@quorate/consensus";

/** Whether a protocol event reports an outage that an operator has to look into. */
export function isWarning(note: { readonly type: string; readonly reason?: unknown }): boolean {
  return note.type === "stalled" || note.type === "valueDamaged" || note.reason === "cannotCommit";
}

/** Returns the log message for a protocol event, or undefined if the event needs no explanation. */
export function logMessageOf(note: { readonly type: string }): string | undefined {
  // The cast is safe because events specific to Raft, Paxos or Zab have other `type` values, and reach the default
  // case.
  const known = note as VirtualLogNote | ReplicaNote | LeaderNote<string>;
  switch (known.type) {
    case "moved":
      return `moved to ${known.generation.engine}, generation ${known.generation.number}, after entry ${known.index}`;
    case "otherEngine":
      return `runs ${known.found}, which its data requires; the setting ${known.set} has no effect (quorate consensus move switches the engine)`;
    case "engineDiffers":
      return `${known.peer} runs ${known.generation.engine} in generation ${known.generation.number}: it was founded with another setting, so the two cannot communicate`;
    case "retired":
      return `generation ${known.generation.number} on ${known.generation.engine} is retired`;
    case "snapshotArriving":
      return `has received ${Math.round(known.bytes / 2 ** 20)} MiB of a snapshot from ${known.from}`;
    case "stalled":
      return `leads, but cannot commit entry ${known.index}: ${known.peers.join(" and ") || "this node's disk"} did not acknowledge it, although heartbeats are answered. Check the MTU and the firewalls on the way, and whether those members are overloaded`;
    case "unstalled":
      return "commits again";
    case "steppedDown":
      return known.reason === "cannotCommit"
        ? "steps down so that another member can lead, because its entries do not reach a majority although its heartbeats do. Check this host's MTU and firewall"
        : undefined;
    case "valueDamaged":
      return `${known.value} is damaged on this member's disk (${known.reason}), and is being fetched from another member`;
    case "valueRepaired":
      return `${known.value} was repaired with ${known.bytes} bytes from ${known.from}`;
    case "valueUnavailable":
      return `${known.value} is damaged, and no member that is reachable has a good copy: start the other members, or overwrite or delete it`;
    default:
      return undefined;
  }
}

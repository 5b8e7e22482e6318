/**
 * The text format of Multi-Paxos in transcripts, simulator traces and counterexamples. `2.a` is the ballot of node a
 * in round 2. A value is shown with the round in which it was first proposed, if that differs from the ballot's.
 */

import { bytesText, type Format, unreachable } from "@quorate/kernel";

import { leaderNoteText } from "../../leader/context.ts";
import { type DataText, entriesText, logFormat, metaText, placeText } from "../../log/format.ts";
import { ballotText } from "../ballot.ts";
import type { Message, MultiPaxosVocabulary, Note, Record } from "./messages.ts";
import type { MultiPaxos } from "./multi-paxos.ts";
import type { LostRun, Run } from "./slots.ts";

/** The roles of an ordered log in the words of Paxos. */
const ROLES = { leader: "leader", candidate: "proposer", follower: "acceptor", learner: "learner" } as const;

/** @param data - Formats the bytes of a command. Default: as text. */
export function paxosFormat(data: DataText = bytesText): Format<MultiPaxosVocabulary, MultiPaxos> {
  const log = logFormat(data);
  return {
    ...log,
    output: (output) =>
      output.type === "role"
        ? `${ROLES[output.role]} in round ${output.term}, leader ${output.leader ?? "unknown"}`
        : log.output(output),
    message: (message) => messageText(message, data),
    record: (record) => recordText(record, data),
    note: noteText,
    state: (paxos) => stateText(paxos, data),
  };
}

/**
 * Formats accepted values by slot and ballot. In `[1: x y in 1.a, 4: z in 2.b, 3: ? in 1.a]`, slot 3's value is lost.
 */
function runsText(runs: readonly Run[], lost: readonly LostRun[], data: DataText): string {
  const parts = runs.map(({ ballot, index, entries }) => {
    const values = entriesText(entries, ballot.round, data).slice(1, -1);
    return `${index}: ${values} in ${ballotText(ballot)}`;
  });
  for (const { ballot, index, count } of lost) {
    parts.push(`${index}:${" ?".repeat(count)} in ${ballotText(ballot)}`);
  }
  return `[${parts.join(", ")}]`;
}

function messageText(m: Message, data: DataText): string {
  if (m.type === "poll") return `poll round ${m.round}`;
  const ballot = ballotText(m.ballot);
  switch (m.type) {
    case "polled": {
      const near = m.near === 0 ? "" : ` near ${m.near}`;
      const leader = m.hasLeader ? "has a leader" : "misses a leader";
      return `polled round ${m.round} promised ${ballot}${near}, ${leader}`;
    }
    case "prepare": {
      const { transferredFrom: former } = m;
      const transfer = former === undefined ? "" : ` transferred from ${ballotText(former)}`;
      return `prepare ${ballot} from ${m.from}${transfer}`;
    }
    case "promise": {
      const more = m.through < m.last ? `, more up to ${m.last}` : "";
      return `promise ${ballot} from ${m.from} ${runsText(m.runs, m.lost, data)}${more} commit ${m.commit}`;
    }
    case "behind":
      return `behind ${ballot} base ${m.base}`;
    case "nack":
      return `nack promised ${ballot}`;
    case "accept": {
      const values = entriesText(m.entries, m.ballot.round, data);
      return `accept ${ballot} ${m.index}.. ${values} commit ${m.commit}`;
    }
    case "accepted":
      return `accepted ${ballot} up to ${m.index}`;
    case "chosen":
      return `chosen ${ballot} up to ${m.commit}`;
    case "heartbeat": {
      const sent = m.sent === 0 ? "" : ` sent ${m.sent}`;
      return `heartbeat ${ballot} round ${m.round} commit ${m.commit}${sent}`;
    }
    case "heartbeatAck":
      return `heartbeatAck ${ballot} round ${m.round} up to ${m.index}${m.slow ? ", slow" : ""}`;
    case "missing":
      return `missing ${ballot} from ${m.from}`;
    case "reporting":
      return `reporting ${ballot}${m.sent === 0 ? "" : ` sent ${m.sent}`}`;
    case "takeOver":
      return `takeOver ${ballot}`;
    default:
      return unreachable(m);
  }
}

function recordText(r: Record, data: DataText): string {
  switch (r.type) {
    case "promised":
      return `promised ${ballotText(r.ballot)}`;
    case "accepted": {
      const values = entriesText(r.entries, r.ballot.round, data);
      return `accepted ${ballotText(r.ballot)} ${r.index}.. ${values} commit ${r.commit}`;
    }
    case "damaged": {
      const last = r.index + r.count - 1;
      return `damaged ${ballotText(r.ballot)} ${r.index}..${last} commit ${r.commit}`;
    }
    case "base":
      return `base ${placeText(r.index, r.term)}`;
    case "snapshot":
      return `snapshot ${metaText(r.meta)}`;
    default:
      return unreachable(r);
  }
}

function noteText(n: Note): string {
  switch (n.type) {
    case "polling":
      return `polling, round ${n.round}`;
    case "preparing":
      return `preparing round ${n.term} from slot ${n.from}`;
    case "filled":
      return `filled slot ${n.index}`;
    case "behind":
      return `is behind ${n.peer}`;
    case "quorumsDiffer":
      return `${n.peer} has other quorums`;
    default:
      return leaderNoteText(n, (term) => `round ${term}`);
  }
}

function stateText(paxos: MultiPaxos, data: DataText): string {
  const { role, promised, leader, commitIndex, log, progress } = paxos;
  const base = log.base.index === 0 ? "" : `${placeText(log.base.index, log.base.term)} `;
  const { runs, lost } = log.runs(log.firstIndex, Infinity);
  const peers = [...progress].map(([peer, { state, match, next }]) => ` ${peer}:${state} ${match}/${next}`);
  const about = role === "leader" ? `;${peers.join("")}` : ` leader ${leader ?? "unknown"}`;
  const held = runsText(runs, lost, data);
  return `${ROLES[role]} promised ${ballotText(promised)}${about}; slots ${base}${held} commit ${commitIndex}`;
}

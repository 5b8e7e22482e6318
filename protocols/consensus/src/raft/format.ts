/** The text format of Raft in transcripts, simulator traces and counterexamples. */

import { bytesText, type Format, unreachable } from "@quorate/kernel";

import { leaderNoteText } from "../leader/context.ts";
import { type DataText, entriesText, logFormat, logText, metaText, placeText } from "../log/format.ts";
import type { Message, Note, RaftVocabulary, Record } from "./messages.ts";
import type { Raft } from "./raft.ts";

/** @param data - Formats the bytes of a command. Default: as text. */
export function raftFormat(data: DataText = bytesText): Format<RaftVocabulary, Raft> {
  return {
    ...logFormat(data),
    message: (message) => messageText(message, data),
    record: (record) => recordText(record, data),
    note: noteText,
    state: (raft) => stateText(raft, data),
  };
}

function kindOf(m: Message): string {
  if (m.type === "requestVote") return m.pre ? "preVote" : "requestVote";
  if (m.type === "vote") return m.pre ? "preVoted" : "voted";
  return m.type;
}

function messageText(m: Message, data: DataText): string {
  const head = `${kindOf(m)} t${m.term}`;
  switch (m.type) {
    case "requestVote": {
      const transfer = m.transfer ? " for a transfer" : "";
      return `${head} log ${placeText(m.lastIndex, m.lastTerm)} round ${m.round}${transfer}`;
    }
    case "vote":
      return `${head} ${m.granted ? "yes" : "no"} round ${m.round}`;
    case "append": {
      const after = placeText(m.prevIndex, m.prevTerm);
      return `${head} after ${after} ${entriesText(m.entries, m.term, data)} commit ${m.commit}`;
    }
    case "appended":
      return `${head} up to ${m.index}`;
    case "refused":
      return `${head} after ${m.prevIndex} hint ${placeText(m.hintIndex, m.hintTerm)}`;
    case "heartbeat":
      return `${head} round ${m.round} commit ${m.commit}`;
    case "heartbeatAck":
      return `${head} round ${m.round}${m.slow ? ", slow" : ""}`;
    case "lost":
      return `${head} from ${m.index}`;
    case "fetch":
      return `${head} ${placeText(m.index, m.entryTerm)} round ${m.round}`;
    case "fetched":
      return `${head} ${m.index}.. ${entriesText(m.entries, m.term, data)}`;
    case "absent":
      return `${head} ${m.index} round ${m.round}`;
    case "timeoutNow":
      return `${head} log ${m.lastIndex}`;
    default:
      return unreachable(m);
  }
}

function recordText(r: Record, data: DataText): string {
  switch (r.type) {
    case "state":
      return `state t${r.term} ${r.votedFor === undefined ? "no vote" : `votes ${r.votedFor}`}`;
    case "base":
      return `base ${placeText(r.index, r.term)}`;
    case "entries":
      return `entries ${r.index}.. ${entriesText(r.entries, 0, data)}`;
    case "damaged":
      return `damaged ${r.index}.. of ${r.terms.map((term) => `t${term}`).join(" ")}`;
    case "repaired":
      return `repaired ${r.index}.. ${entriesText(r.entries, 0, data)}`;
    case "snapshot":
      return `snapshot ${metaText(r.meta)}`;
    default:
      return unreachable(r);
  }
}

function noteText(n: Note): string {
  switch (n.type) {
    case "campaigning":
      return `campaigning for t${n.term}${n.pre ? ", asking first" : ""}`;
    case "truncated":
      return `truncated ${n.from}..${n.to}`;
    default:
      return leaderNoteText(n, (term) => `t${term}`);
  }
}

function stateText(raft: Raft, data: DataText): string {
  const { role, term, leader, commitIndex, log } = raft;
  const held = logText(log, data);
  const base = log.base.index === 0 ? "" : `${placeText(log.base.index, log.base.term)} `;
  const peers = [...raft.progress].map(([peer, { state, match, next }]) => ` ${peer}:${state} ${match}/${next}`);
  const about = role === "leader" ? `;${peers.join("")}` : ` leader ${leader ?? "unknown"}`;
  return `${role} t${term}${about}; log ${base}${held} commit ${commitIndex}`;
}

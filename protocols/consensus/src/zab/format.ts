/**
 * The text format of Zab in transcripts, simulator traces and counterexamples. `2:5` is the zxid of the entry with
 * counter 5 of epoch 2; `s1#3` is the third message of session 1.
 */

import { bytesText, type Format, unreachable } from "@quorate/kernel";

import { leaderNoteText } from "../leader/context.ts";
import { type DataText, entriesText, logFormat, logText, metaText, placeText } from "../log/format.ts";
import type { Message, Note, Record, Streamed, Vote, ZabVocabulary } from "./messages.ts";
import type { Zab } from "./zab.ts";
import type { Zxid } from "./zxid.ts";

/** @param data - Formats the bytes of a command. Default: as text. */
export function zabFormat(data: DataText = bytesText): Format<ZabVocabulary, Zab> {
  return {
    ...logFormat(data),
    message: (message) => messageText(message, data),
    record: (record) => recordText(record, data),
    note: noteText,
    state: (zab) => stateText(zab, data),
  };
}

function zxidText({ epoch, counter }: Zxid): string {
  return `${epoch}:${counter}`;
}

function voteText(vote: Vote | undefined): string {
  if (vote === undefined) return "without a vote";
  const rank = vote.rank === 1 ? "" : ` rank ${vote.rank}`;
  return `votes ${vote.node} (epoch ${vote.peerEpoch}, ${zxidText(vote.zxid)}${rank})`;
}

function messageText(m: Message, data: DataText): string {
  switch (m.type) {
    case "notification": {
      const reachable = m.reachable ? "" : ", unreachable";
      const commit = zxidText(m.commit);
      return `notification r${m.round} ${m.state} ${voteText(m.vote)} commit ${commit}${reachable}`;
    }
    case "followerInfo": {
      const from = m.acceptedFrom === "" ? "" : ` from ${m.acceptedFrom}`;
      return `followerInfo accepted e${m.acceptedEpoch}${from} attempt ${m.attempt}`;
    }
    case "leaderInfo":
      return `leaderInfo e${m.epoch} s${m.session} attempt ${m.attempt}`;
    case "ackEpoch": {
      const ends = m.ends.map(zxidText).join(" ");
      const known = m.known < m.index ? ` known up to ${m.known}` : "";
      return `ackEpoch e${m.epoch} s${m.session} current e${m.currentEpoch} history ${ends}${known}`;
    }
    case "ack":
      return `ack e${m.epoch} s${m.session} ${zxidText(m.zxid)}${syncedText(m)}`;
    case "ping": {
      const sent = m.sent === 0 ? "" : ` sent ${m.sent}`;
      const established = m.established ? "" : " not established";
      return `ping e${m.epoch} s${m.session}${established} round ${m.round}${sent}`;
    }
    case "pong": {
      const slow = m.slow ? ", slow" : "";
      return `pong e${m.epoch} s${m.session} round ${m.round} ${zxidText(m.zxid)}${syncedText(m)}${slow}`;
    }
    case "ended":
      return `ended e${m.epoch} s${m.session}`;
    case "resigned":
      return `resigned e${m.epoch}${m.successor === undefined ? "" : ` for ${m.successor}`}`;
    case "fetch": {
      const absence = m.acceptedEpoch === undefined ? "" : ` or absence after e${m.acceptedEpoch}`;
      return `fetch ${zxidText(m.zxid)}${absence}`;
    }
    case "fetched":
      return `fetched ${m.index}.. ${entriesText(m.entries, 0, data)}`;
    case "absent":
      return `absent ${zxidText(m.zxid)} after e${m.acceptedEpoch}`;
    default:
      return streamedText(m, data);
  }
}

function syncedText({ synced }: { readonly synced: boolean }): string {
  return synced ? "" : " before newLeader";
}

function streamedText(m: Streamed, data: DataText): string {
  const head = `${m.type} e${m.epoch} s${m.session}#${m.number}`;
  switch (m.type) {
    case "sync":
      return `${head} ${m.mode} ${zxidText(m.zxid)}`;
    case "propose": {
      const entries = entriesText(m.entries, m.epoch, data);
      return `${head} ${zxidText(m.zxid)}.. ${entries} commit ${zxidText(m.commit)}`;
    }
    case "inform":
      return `${head} ${zxidText(m.zxid)}.. ${entriesText(m.entries, m.epoch, data)}`;
    case "commit":
    case "upToDate":
      return `${head} ${zxidText(m.zxid)}`;
    case "newLeader":
      return head;
    default:
      return unreachable(m);
  }
}

function recordText(r: Record, data: DataText): string {
  switch (r.type) {
    case "acceptedEpoch":
      return `acceptedEpoch ${r.epoch}${r.from === "" ? "" : ` from ${r.from}`}`;
    case "currentEpoch":
      return `currentEpoch ${r.epoch}`;
    case "history":
      return `history ${r.index}.. ${entriesText(r.entries, 0, data)}`;
    case "damaged":
      return `damaged ${r.index}.. of ${r.terms.map((term) => `e${term}`).join(" ")}`;
    case "repaired":
      return `repaired ${r.index}.. ${entriesText(r.entries, 0, data)}`;
    case "committed":
      return `committed ${r.index}`;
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
    case "looking":
    case "discovering":
      return `${n.type}, round ${n.round}`;
    case "following":
      return `following ${n.leader}, round ${n.round}`;
    case "acceptedEpoch":
      return `accepted epoch ${n.epoch}${n.from === "" ? "" : ` from ${n.from}`}`;
    case "synchronising":
      return `synchronising epoch ${n.epoch}`;
    case "synchronised":
      return `synchronised ${n.peer} by ${n.mode}`;
    case "established":
      return `established in epoch ${n.epoch} with ${n.initial} entries`;
    case "sessionEnded":
      return `ended s${n.session} with ${n.leader}`;
    case "truncated":
      return `truncated ${n.from}..${n.to}`;
    default:
      return leaderNoteText(n, (term) => `epoch ${term}`);
  }
}

function stateText(zab: Zab, data: DataText): string {
  const { role, phase, session, log, commitIndex } = zab;
  const { acceptedEpoch, currentEpoch, base } = log;
  const accepted = acceptedEpoch === currentEpoch ? "" : ` accepted e${acceptedEpoch}`;
  const peers = [...zab.progress].map(
    ([peer, { id, state, match, next, isSynced }]) =>
      ` ${peer}:${id === 0 ? "away" : `s${id} ${state}`} ${match}/${next}${syncedText({ synced: isSynced })}`,
  );
  const leader = session?.leader ?? zab.leader ?? "unknown";
  const about = peers.length > 0 ? `;${peers.join("")}` : ` leader ${leader}`;
  const before = base.index === 0 ? "" : `${placeText(base.index, base.term)} `;
  const history = `${before}${logText(log, data)}`;
  return `${role} in ${phase} e${currentEpoch}${accepted}${about}; history ${history} commit ${commitIndex}`;
}

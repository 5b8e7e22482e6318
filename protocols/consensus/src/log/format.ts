/**
 * The text format of the values that all logs share. `5@2` is the entry at index 5 of term 2. Entries are shown by
 * their text, with their term where it is not the message's: `[x y@1]`.
 */

import { bytesText, decode, type Format, unreachable } from "@quorate/kernel";

import {
  type Configuration,
  configurationCodec,
  type Entry,
  type Index,
  type SnapshotMeta,
  type Term,
} from "./entry.ts";
import type { Log } from "./log.ts";
import type { MembershipChange } from "../membership/changes.ts";
import type { LogOutput, LogRequest, LogResponse, LogVocabulary, OrderedLog } from "./ordered-log.ts";

/** Formats a command's bytes as text. */
export type DataText = (data: Uint8Array) => string;

/** How many entries of a list are shown. A longer list shows only its last entries. */
const SHOWN = 16;

export function placeText(index: Index, term: Term): string {
  return `${index}@${term}`;
}

/**
 * Formats a list of entries.
 * @param term - The message's term. Entries of this term are shown without their term.
 */
export function entriesText(list: readonly Entry[], term: Term, data: DataText): string {
  const hidden = Math.max(0, list.length - SHOWN);
  const shown = list.slice(hidden).map((entry) => {
    const text = entryText(entry, data);
    return entry.term === term ? text : `${text}@${entry.term}`;
  });
  if (hidden > 0) shown.unshift(`${hidden} more,`);
  return `[${shown.join(" ")}]`;
}

function entryText(entry: Entry, data: DataText): string {
  switch (entry.kind) {
    case "command":
      return data(entry.data);
    case "configuration":
      return `<${configurationText(decode(configurationCodec, entry.data))}>`;
    case "seal":
      return `seal(${bytesText(entry.data)})`;
    case "noop":
      return "noop";
    default:
      return unreachable(entry.kind);
  }
}

/** Formats a log's entries, with `?` for those that the disk has lost. */
export function logText(log: Log, data: DataText): string {
  const first = Math.max(log.firstIndex, log.lastIndex - SHOWN + 1);
  const shown = log.slice(first, Infinity).map((entry, i) => {
    return log.lost.has(first + i) ? `?@${entry.term}` : `${entryText(entry, data)}@${entry.term}`;
  });
  if (first > log.firstIndex) shown.unshift(`${first - log.firstIndex} more,`);
  return `[${shown.join(" ")}]`;
}

/**
 * Formats a configuration. In `a b +c +d! with e`, a and b are voters, c is a learner, d is a learner that will be
 * promoted, and e votes until the joint change ends.
 */
function configurationText(c: Configuration): string {
  const learners = c.learners.map((node) => (c.promotable.includes(node) ? `+${node}!` : `+${node}`));
  const outgoing = c.outgoing.length === 0 ? [] : ["with", ...c.outgoing];
  const traits = c.traits.map(({ node, priority }) => `${node}:${priority}`);
  return [...c.voters, ...learners, ...outgoing, ...traits].join(" ");
}

export function metaText({ index, term, configurationIndex }: SnapshotMeta): string {
  return `${placeText(index, term)} configuration ${configurationIndex}`;
}

function changeText(change: MembershipChange): string {
  switch (change.type) {
    case "add":
      return `${change.as === "voter" ? "add" : "learner"}:${change.node}`;
    case "replace":
      return `replace:${change.voters.join()}`;
    case "describe":
      return `priority:${change.node},${change.priority}`;
    default:
      return `${change.type}:${change.node}`;
  }
}

function requestText(r: LogRequest, data: DataText): string {
  switch (r.type) {
    case "propose":
      return `propose ${data(r.data)}`;
    case "read":
      return r.level === "lease" ? "read lease" : "read";
    case "transfer":
      return r.to === undefined ? "transfer" : `transfer ${r.to}`;
    case "reconfigure":
      return `reconfigure ${r.changes.map(changeText).join(" ")}`;
    case "seal":
      return `seal ${data(r.data)}`;
    case "install":
      return `install ${placeText(r.meta.index, r.meta.term)} ${r.meta.configuration.voters.join()}`;
    case "snapshotSent":
      return `snapshotSent ${r.to} ${r.index}`;
    case "snapshotFailed":
      return `snapshotFailed ${r.to}`;
    case "committed":
    case "counted":
      return `${r.type} up to ${r.index}`;
    case "arriving":
    case "waiting":
    case "busy":
      return `${r.type} at ${r.at}`;
    case "health":
      return r.slow ? "health slow" : "health";
    default:
      return unreachable(r);
  }
}

function responseText(r: LogResponse): string {
  switch (r.type) {
    case "committed":
      return `committed ${placeText(r.index, r.term)}`;
    case "readable":
      return `readable at ${r.index}`;
    case "transferred":
      return `transferred to ${r.leader}`;
    case "reconfigured":
      return `reconfigured at ${r.index}: ${configurationText(r.configuration)}`;
    case "sealed":
      return `sealed ${placeText(r.index, r.term)}`;
    case "installed":
      return "installed";
    case "changeRefused":
      return `change refused: ${r.problem}${r.node === undefined ? "" : ` ${r.node}`}`;
    case "rejected": {
      const outcome = r.definite ? "no effect" : "outcome unknown";
      return `rejected: ${r.reason}, ${outcome}, leader ${r.leader ?? "unknown"}`;
    }
    default:
      return unreachable(r);
  }
}

function outputText(o: LogOutput, data: DataText): string {
  switch (o.type) {
    case "committed":
      return `committed ${o.index}.. ${entriesText(o.entries, 0, data)}`;
    case "role":
      return `${o.role} t${o.term} leader ${o.leader ?? "unknown"}`;
    case "configuration": {
      const committed = o.committed ? ", committed" : "";
      return `configuration ${o.index}: ${configurationText(o.configuration)}${committed}`;
    }
    case "snapshotWanted":
      return `snapshot of ${o.atLeast} or later wanted for ${o.to} from ${o.sources.join(" or ")}`;
    case "installed":
      return `installed ${metaText(o.meta)}`;
    default:
      return unreachable(o);
  }
}

/**
 * Returns the formatters that all engines share. Each engine adds those for its own messages, records, notes and state.
 */
export function logFormat(
  data: DataText = bytesText,
): Pick<Format<LogVocabulary, OrderedLog<LogVocabulary>>, "request" | "response" | "output"> {
  return {
    request: (request) => requestText(request, data),
    response: responseText,
    output: (output) => outputText(output, data),
  };
}

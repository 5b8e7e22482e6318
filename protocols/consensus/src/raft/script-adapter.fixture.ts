/**
 * Lets transcripts drive Raft: parses their settings and requests, and simulates a damaged disk. The other engines
 * reuse parts of this.
 */

import type { ScriptAdapter } from "@quorate/lab";

import type { Index } from "../log/entry.ts";
import { initialConfiguration, type MembershipChange } from "../membership/changes.ts";
import type { LogRequest, LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import { leaderDefaults, type LeaderSettings } from "../leader/settings.ts";
import { raftFormat } from "./format.ts";
import { raftInvariants } from "./invariants.ts";
import type { RaftVocabulary, Record } from "./messages.ts";
import { Raft } from "./raft.ts";
import { raftEngine } from "./engine.ts";

/** The names in a setting such as `learners=c,d`. */
function names(settings: ReadonlyMap<string, string>, name: string): readonly string[] | undefined {
  return settings
    .get(name)
    ?.split(",")
    .filter((id) => id !== "");
}

/** Parses the settings of a transcript's `cluster` command: the members, and Raft's settings by name. */
export function raftConfig(nodes: readonly string[], settings: ReadonlyMap<string, string>): LeaderSettings {
  const learners = names(settings, "learners") ?? [];
  const initial = {
    voters: names(settings, "voters") ?? nodes.filter((id) => !learners.includes(id)),
    outgoing: names(settings, "outgoing") ?? [],
    learners,
  };
  const config: { [key: string]: unknown } = { ...leaderDefaults(initial) };
  for (const [name, value] of settings) {
    if (name === "leaseReads") config[name] = value === "true";
    else if (typeof config[name] === "number") config[name] = Number(value);
  }
  // The loop above does not change the type of any field.
  return config as unknown as LeaderSettings;
}

/**
 * Parses a membership change: `add:d`, `learner:d`, `promote:d`, `demote:d`, `remove:d`, `replace:a,b,c` or
 * `priority:a,2`.
 */
function change(word: string): MembershipChange {
  const [verb, about = ""] = word.split(":");
  const [node = "", value] = about.split(",");
  switch (verb) {
    case "add":
      return { type: "add", node, as: "voter" };
    case "learner":
      return { type: "add", node, as: "learner" };
    case "promote":
    case "demote":
    case "remove":
      return { type: verb, node };
    case "replace":
      return { type: "replace", voters: about.split(",") };
    case "priority":
      return { type: "describe", node, priority: Number(value) };
    default:
      throw new Error(`${word} is not a membership change`);
  }
}

export function parseLogRequest(words: readonly string[]): LogRequest {
  const [verb, first = "", second = ""] = words;
  switch (verb) {
    case "propose":
      return { type: "propose", data: new TextEncoder().encode(first) };
    case "read":
      return { type: "read", level: first === "lease" ? "lease" : "linearizable" };
    case "transfer":
      return { type: "transfer", to: first === "" ? undefined : first };
    case "install": {
      const [index = 0, term = 0] = first.split("@").map(Number);
      const configuration = initialConfiguration({ voters: second.split(",") });
      const meta = { index, term, configuration, configurationIndex: 0, sealed: false };
      return { type: "install", meta };
    }
    case "reconfigure":
      return { type: "reconfigure", changes: words.slice(1).map(change), basedOn: undefined };
    case "seal":
      return { type: "seal", data: new TextEncoder().encode(first) };
    case "health":
      return { type: "health", slow: first === "slow" };
    case "snapshotSent":
      return { type: "snapshotSent", to: first, index: Number(second) };
    case "snapshotFailed":
      return { type: "snapshotFailed", to: first };
    default:
      throw new Error(`a log has no request ${verb}`);
  }
}

const COMPACT = "compact:";

/**
 * Parses a transcript's request. In addition to the usual log requests, it accepts `compact`, which it encodes as a
 * special proposal.
 */
export function compactingRequest(words: readonly string[]): LogRequest {
  if (words[0] !== "compact") return parseLogRequest(words);
  return { type: "propose", data: new TextEncoder().encode(`${COMPACT}${words[1]}`) };
}

/** Compacts the log, as a replica does after a checkpoint. Returns false for any other request. */
export function compacts(
  log: Pick<OrderedLog<LogVocabulary>, "compact" | "snapshotMeta">,
  request: LogRequest,
): boolean {
  if (request.type !== "propose" || !new TextDecoder().decode(request.data).startsWith(COMPACT)) return false;
  const index = Number(new TextDecoder().decode(request.data).slice(COMPACT.length));
  log.compact(log.snapshotMeta(index), 1, Infinity);
  return true;
}

/** Parses `damage=c:2`: when c restarts, entry 2 is lost. Returns the entry that a starting node has lost. */
export function losesOnce(): (id: string, settings: ReadonlyMap<string, string>) => Index | undefined {
  const started = new Set<string>();
  return (id, settings) => {
    const [node, index] = settings.get("damage")?.split(":") ?? [];
    const again = started.has(id);
    started.add(id);
    return again && node === id ? Number(index) : undefined;
  };
}

/** Compacts its log on request, and may start on a disk that has lost the bytes of one entry. */
class ScriptedRaft extends Raft {
  private readonly lost: Index | undefined;

  constructor(config: LeaderSettings, lost: Index | undefined) {
    super(config);
    this.lost = lost;
  }

  override onRequest(...[ctx, id, request]: Parameters<Raft["onRequest"]>): void {
    if (!compacts(this, request)) super.onRequest(ctx, id, request);
  }

  override recover(record: Record): void {
    if (this.lost === undefined) return super.recover(record);
    if (record.type !== "entries") return super.recover(record);
    for (const [i, entry] of record.entries.entries()) {
      const one = { type: "entries", index: record.index + i, entries: [entry] } as const;
      super.recover(one.index === this.lost ? raftEngine.placeholderOf(one)! : one);
    }
  }
}

/** Creates the adapter for one transcript. Each transcript needs a new one. */
export function raftScriptAdapter(): ScriptAdapter<RaftVocabulary, Raft> {
  const lost = losesOnce();
  return {
    create: (id, nodes, settings) => {
      const config = raftConfig(nodes, settings);
      const index = lost(id, settings);
      return new ScriptedRaft(config, index);
    },
    parseRequest: compactingRequest,
    format: raftFormat(),
    invariants: raftInvariants(),
  };
}

/** Lets transcripts drive Multi-Paxos: parses their settings and requests, and simulates a damaged disk. */

import type { ScriptAdapter } from "@quorate/lab";

import type { Index } from "../../log/entry.ts";
import { compactingRequest, compacts, losesOnce, raftConfig } from "../../raft/script-adapter.fixture.ts";
import { type MultiPaxosConfig, multiPaxosDefaults } from "./config.ts";
import { placeholderOf } from "./damage.ts";
import { paxosFormat } from "./format.ts";
import { paxosInvariants } from "./invariants.ts";
import type { MultiPaxosVocabulary, Record } from "./messages.ts";
import { MultiPaxos } from "./multi-paxos.ts";

/**
 * Parses the settings of a transcript's `cluster` command. It accepts Raft's settings, `window=4` and
 * `quorums=PREPARE,ACCEPT`.
 */
function paxosConfig(nodes: readonly string[], settings: ReadonlyMap<string, string>): MultiPaxosConfig {
  const common = raftConfig(nodes, settings);
  const { window } = multiPaxosDefaults(common.initial);
  const [prepare = 0, accept = 0] = settings.get("quorums")?.split(",").map(Number) ?? [];
  return {
    ...common,
    window: Number(settings.get("window") ?? window),
    quorums: settings.has("quorums") ? { prepare, accept } : undefined,
  };
}

/** Compacts its log on request, and may start on a disk that has lost the bytes of one entry. */
class ScriptedPaxos extends MultiPaxos {
  private lost: Index | undefined;

  constructor(config: MultiPaxosConfig, lost: Index | undefined) {
    super(config);
    this.lost = lost;
  }

  override onRequest(...[ctx, id, request]: Parameters<MultiPaxos["onRequest"]>): void {
    if (!compacts(this, request)) super.onRequest(ctx, id, request);
  }

  override recover(record: Record): void {
    if (this.lost === undefined) return super.recover(record);
    if (record.type !== "accepted") return super.recover(record);
    for (const [i, entry] of record.entries.entries()) {
      const index = record.index + i;
      const one = { ...record, index, entries: [entry], commit: Math.min(record.commit, index) };
      if (index !== this.lost) super.recover(one);
      else {
        super.recover(placeholderOf(one)!);
        this.lost = undefined;
      }
    }
    super.recover({ ...record, entries: [] });
  }
}

/** Creates the adapter for one transcript. Each transcript needs a new one, because the invariants keep state. */
export function paxosScriptAdapter(): ScriptAdapter<MultiPaxosVocabulary, MultiPaxos> {
  const lost = losesOnce();
  return {
    create: (id, nodes, settings) => {
      const config = paxosConfig(nodes, settings);
      const index = lost(id, settings);
      return new ScriptedPaxos(config, index);
    },
    parseRequest: compactingRequest,
    format: paxosFormat(),
    invariants: paxosInvariants(),
  };
}

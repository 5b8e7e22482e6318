/** Lets transcripts drive Zab: parses their settings and requests, and simulates a damaged disk. */

import type { ScriptAdapter } from "@quorate/lab";

import type { Index } from "../log/entry.ts";
import { compactingRequest, compacts, losesOnce, raftConfig } from "../raft/script-adapter.fixture.ts";
import type { ZabConfig } from "./config.ts";
import { zabFormat } from "./format.ts";
import { zabInvariants } from "./invariants.ts";
import type { Record, ZabVocabulary } from "./messages.ts";
import { placeholderOf } from "./repair.ts";
import { Zab } from "./zab.ts";

/** Compacts its log on request, and may start on a disk that has lost the bytes of one entry. */
class ScriptedZab extends Zab {
  private readonly lostIndex: Index | undefined;

  constructor(config: ZabConfig, lostIndex: Index | undefined) {
    super(config);
    this.lostIndex = lostIndex;
  }

  override onRequest(...[ctx, id, request]: Parameters<Zab["onRequest"]>): void {
    if (!compacts(this, request)) super.onRequest(ctx, id, request);
  }

  override recover(record: Record): void {
    if (this.lostIndex === undefined) return super.recover(record);
    if (record.type !== "history" || record.entries.length === 0) return super.recover(record);
    for (const [i, entry] of record.entries.entries()) {
      const one = { type: "history", index: record.index + i, entries: [entry] } as const;
      super.recover(one.index === this.lostIndex ? placeholderOf(one)! : one);
    }
  }
}

/** Creates the adapter for one transcript. Each transcript needs a new one. */
export function zabScriptAdapter(): ScriptAdapter<ZabVocabulary, Zab> {
  const lost = losesOnce();
  return {
    create: (id, nodes, settings) => {
      const config = raftConfig(nodes, settings);
      const index = lost(id, settings);
      return new ScriptedZab(config, index);
    },
    parseRequest: compactingRequest,
    format: zabFormat(),
    invariants: zabInvariants(),
  };
}

/** Settings and requests of Serf in scripts. */

import type { NodeId } from "@quorate/kernel";
import type { ScriptAdapter } from "@quorate/lab";

import { gossipFormat } from "./format.ts";
import { gossipInvariants } from "./invariants.ts";
import { plainWire } from "./plain-wire.ts";
import { type SerfConfig, serfDefaults } from "./serf/config.ts";
import type { SerfRequest, SerfVocabulary } from "./serf/vocabulary.ts";
import { Serf } from "./serf/serf.ts";
import { lan } from "./swim/config.ts";

function parseRequest(words: readonly string[]): SerfRequest {
  const [verb, first = "", second = ""] = words;
  switch (verb) {
    case "join":
      return { type: "join", addresses: first.split(","), replay: false };
    case "leave":
      return { type: "leave" };
    case "tags":
      return { type: "setTags", tags: Object.fromEntries([first.split("=")]) };
    case "event":
      return { type: "userEvent", name: first, payload: new Uint8Array(0), coalesce: false };
    case "query": {
      const query = { payload: new Uint8Array(0), filters: [], ack: false, timeoutMs: undefined };
      return { type: "query", name: first, relayFactor: Number(second), ...query };
    }
    case "respond": {
      const answer = { id: 0, payload: new Uint8Array(0) };
      return { type: "respond", ltime: Number(first), ...answer };
    }
    case "force-leave":
      return { type: "forceLeave", node: first, prune: second === "prune" };
    default:
      throw new Error("the requests are join, leave, tags, event, query, respond or force-leave");
  }
}

/**
 * Creates a node from a script's settings. For example, `name.d=c` gives node d the name c. `cluster.d=blue` tags node
 * d as blue, and makes it admit only members with that tag.
 */
function create(id: NodeId, settings: ReadonlyMap<string, string>): Serf {
  const name = settings.get(`name.${id}`) ?? id;
  const cluster = settings.get(`cluster.${id}`);
  const tags = cluster === undefined ? {} : { cluster };
  const swim: { [field: string]: unknown } = { ...lan({ name, wire: plainWire }) };
  for (const [field, value] of settings) {
    if (typeof swim[field] === "number") swim[field] = Number(value);
  }
  const joinPolicy: SerfConfig["joinPolicy"] = cluster === undefined ? { type: "any" } : { type: "tagged", tags };
  // The cast is safe because the loop above does not change the type of any field.
  const base = swim as unknown as ReturnType<typeof lan>;
  return new Serf(serfDefaults(base, { coordinates: false, tags, joinPolicy, snapshot: settings.has("snapshot") }));
}

/** Creates the adapter that runs Serf in scripts. Each script needs its own. */
export function gossipScriptAdapter(): ScriptAdapter<SerfVocabulary, Serf> {
  return {
    create: (id, _nodes, settings) => create(id, settings),
    parseRequest,
    format: gossipFormat,
    invariants: gossipInvariants(),
  };
}

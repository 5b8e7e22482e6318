/**
 * One member in a process of its own. Each line of its input is a request, and it prints outputs and replies as JSON.
 */

import { createInterface } from "node:readline";

import { commitCodecs, PaxosCommit, ThreePhaseCommit, TwoPhaseCommit } from "@quorate/package/commit";
import {
  lan,
  plainWire,
  Plumtree,
  plumtreeCodecs,
  Serf,
  serfCodecs,
  serfDefaults,
  Swim,
  swimCodecs,
} from "@quorate/package/gossip";
import { type Codecs, type Process, run, type Vocabulary } from "@quorate/package/process";

const [protocol = "", name = "", host = "", dataDir = ""] = process.argv.slice(2);
const names = ["a", "b", "c"];
const swim = { ...lan({ name, wire: plainWire }), probeIntervalMs: 400, probeTimeoutMs: 200, pushPullMs: 1000 };
// On a busy machine, a test may need several seconds to vote. The timeout must still be shorter than a test's deadline,
// because the participants wait this long before they replace a killed coordinator.
const commit = { voteMs: 15_000 };
const PROTOCOLS: Record<string, () => { process: Process<Vocabulary>; codecs: Codecs<Vocabulary>; dataDir?: string }> =
  {
    TwoPhaseCommit: () => ({ process: new TwoPhaseCommit(commit), codecs: commitCodecs, dataDir }),
    ThreePhaseCommit: () => ({ process: new ThreePhaseCommit(commit), codecs: commitCodecs, dataDir }),
    PaxosCommit: () => ({ process: new PaxosCommit({ ...commit, acceptors: names }), codecs: commitCodecs, dataDir }),
    Swim: () => ({ process: new Swim(swim), codecs: swimCodecs }),
    Serf: () => ({ process: new Serf(serfDefaults(swim)), codecs: serfCodecs }),
    Plumtree: () => ({ process: new Plumtree(), codecs: plumtreeCodecs }),
  };

const print = (value: unknown): void => console.log(JSON.stringify(value));
const member = await run({
  ...PROTOCOLS[protocol]!(),
  name,
  members: Object.fromEntries(names.map((each, i) => [each, `${host}:${7001 + i}`])),
  secret: "a secret of the members",
  onOutput: print,
});
print({ type: "started" });
for await (const line of createInterface({ input: process.stdin })) {
  const request: unknown = JSON.parse(line, (key, value: unknown) => (key === "payload" ? Uint8Array.of(7) : value));
  member.request(request, { timeoutMs: 600_000 }).then(print, console.error);
}

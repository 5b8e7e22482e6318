/**
 * Draws the diagrams of the introductions in docs/protocols from simulated runs, and checks that the stored files still
 * match what the protocols do. Set `QUORATE_DIAGRAMS=write` to update the files.
 *
 * A real run has far too many events for a first picture. So each diagram names the few events that it shows, and gives
 * them captions in plain words. The run must contain them in that order, and supplies the arrows.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";
import { decodeRun, play, type Subject } from "@quorate/lab";
import { Recorder, spaceTime } from "@quorate/lab/diagram";

import { chubby, gossip, paxos, raft, threePhase, twoPhase, zab } from "./index.ts";

const DIRECTORY = new URL("../../../docs/protocols/diagrams/", import.meta.url);

/** Something that a node did in a run. */
interface Event {
  readonly node: NodeId;
  readonly atMs: number;
  /** A verb and the protocol's own notation, such as `sends vote n1.1.1 yes`. */
  readonly text: string;
  /** The message's recipient and its time of arrival, if the event is the sending of a message. */
  readonly arrival: { readonly node: NodeId; readonly atMs: number } | undefined;
}

/** Selects a node's next event that matches the pattern, and gives the captions above and below its dot. */
type Shown = readonly [node: NodeId, pattern: RegExp, above: string, below: string];

interface Diagram {
  readonly title: string;
  readonly run: string;
  /** The name that each node has in the picture, from top to bottom. */
  readonly names: Readonly<Record<NodeId, string>>;
  readonly shown: readonly Shown[];
}

function eventsOf(subject: Subject, run: string): readonly Event[] {
  const { format } = subject;
  const events: Event[] = [];
  let clock: { readonly now: number } = { now: 0 };
  const add = (node: NodeId, text: string, arrival?: Event["arrival"]): void => {
    events.push({ node, atMs: clock.now, text, arrival });
  };
  play(subject, decodeRun(`${subject.name}@${subject.version},scenario=manual,${run}`, subject), {
    spectator: {
      opened: (simulation) => (clock = simulation),
      sent(from, to, message, _eager, [delayMs = Infinity]) {
        add(from, `sends ${format.message(message)}`, { node: to, atMs: clock.now + delayMs });
      },
      noted: (node, note) => add(node, `notes ${format.note(note)}`),
      output: (node, output) => add(node, `outputs ${format.output(output)}`),
      stopped: (node) => add(node, "crashes"),
    },
  });
  return events;
}

function draw(subject: Subject, { title, run, names, shown }: Diagram): string {
  const events = eventsOf(subject, run);
  const diagram = new Recorder(Object.values(names));
  let index = -1;
  const dots = shown.map(([node, pattern, above, below]) => {
    index = events.findIndex((each, at) => at > index && each.node === node && pattern.test(each.text));
    assert.ok(index >= 0, `${node} has no further event that matches ${pattern}`);
    return { dot: { ...events[index]!, pattern }, mark: diagram.event(names[node]!, above, below) };
  });
  for (const { dot, mark } of dots) {
    // A broadcast is one dot, but one event for each recipient. Its arrows lead to the recipients' next dots.
    for (const { node, atMs, text, arrival } of events) {
      if (node !== dot.node || atMs !== dot.atMs || !dot.pattern.test(text)) continue;
      if (arrival === undefined || arrival.node === node) continue;
      const next = dots.find(({ dot: to }) => to.node === arrival.node && to.atMs >= arrival.atMs);
      if (next !== undefined) diagram.arrows.push({ from: mark, to: next.mark });
      else if (dots.some(({ dot: to }) => to.node === arrival.node && to.text === "crashes")) {
        diagram.lose(mark, names[arrival.node]!);
      }
    }
  }
  return spaceTime(title, diagram);
}

function check(name: string, subject: Subject, diagram: Diagram): void {
  test(`the diagram ${name} shows what the protocol does`, () => {
    const file = new URL(`${name}.svg`, DIRECTORY);
    const drawn = draw(subject, diagram);
    if (process.env["QUORATE_DIAGRAMS"] === "write") writeFileSync(file, drawn);
    assert.equal(readFileSync(file, "utf8"), drawn);
  });
}

const SERVERS = { n2: "B", n1: "A", n3: "C" };
const DATABASES = { n2: "orders", n1: "coordinator", n3: "stock" };

check("raft", raft, {
  title: "A is elected by a majority, and then commits a write on a majority",
  run: "nodes=3,seed=2,until=900,do=301.ask.n1.5",
  names: SERVERS,
  shown: [
    ["n1", /^sends requestVote/, "vote for me", "term 1"],
    ["n3", /^sends voted t1 yes/, "yes", ""],
    ["n1", /^notes elected/, "leader", "2 of 3 votes"],
    ["n2", /^sends voted t1 yes/, "yes", ""],
    ["n1", /^sends append .*=5/, "append x=5", ""],
    ["n3", /^sends appended t1 up to 2/, "stored", ""],
    ["n2", /^sends appended t1 up to 2/, "stored", ""],
    ["n1", /^outputs committed.*=5/, "committed", "on a majority"],
  ],
});

check("paxos", paxos, {
  title: "A collects promises for its ballot, and then has its value accepted by a majority",
  run: "seed=2,until=900,do=301.ask.n1.5",
  names: SERVERS,
  shown: [
    ["n1", /^sends prepare/, "prepare", "ballot 1"],
    ["n3", /^sends promise/, "promise", "no value yet"],
    ["n2", /^sends promise/, "promise", "no value yet"],
    ["n1", /^sends accept .*=5/, "accept x=5", "ballot 1"],
    ["n2", /^sends accepted/, "accepted", ""],
    ["n3", /^sends accepted/, "accepted", ""],
    ["n1", /^outputs committed.*=5/, "chosen", "by a majority"],
  ],
});

check("zab", zab, {
  title: "The leader proposes a change, and commits it when a majority has stored it",
  run: "seed=2,until=900,do=421.ask.n3.5",
  names: { n1: "follower A", n3: "leader", n2: "follower B" },
  shown: [
    ["n3", /^sends propose .*=5/, "propose x=5", "zxid 1:1"],
    ["n1", /^sends ack .* 1:1$/, "stored", ""],
    ["n2", /^sends ack .* 1:1$/, "stored", ""],
    ["n3", /^sends commit .* 1:1$/, "commit", "zxid 1:1"],
    ["n2", /^outputs committed.*=5/, "applies", "x=5"],
    ["n1", /^outputs committed.*=5/, "applies", "x=5"],
  ],
});

const VOTES: readonly Shown[] = [
  ["n1", /^sends prepare/, "prepare", ""],
  ["n2", /^sends vote .* yes/, "yes", ""],
  ["n3", /^sends vote .* yes/, "yes", ""],
];
const DECISION: readonly Shown[] = [
  ["n1", /^sends decide .* committed/, "commit", "on its disk"],
  ["n2", /^outputs .* committed/, "commits", ""],
  ["n3", /^outputs .* committed/, "commits", ""],
];

check("two-phase-commit", twoPhase, {
  title: "The coordinator collects a yes from every participant, and then tells them to commit",
  run: "nodes=3,seed=1,until=900,do=10.ask.n1.1",
  names: DATABASES,
  shown: [...VOTES, ...DECISION],
});

check("three-phase-commit", threePhase, {
  title: "Between the votes and the commit, the participants learn that all have voted yes",
  run: "nodes=3,seed=1,until=900,do=10.ask.n1.1",
  names: DATABASES,
  shown: [
    ...VOTES,
    ["n1", /^sends preCommit/, "pre-commit", ""],
    ["n2", /^sends state .* preCommitted/, "stored", ""],
    ["n3", /^sends state .* preCommitted/, "stored", ""],
    ...DECISION,
  ],
});

check("gossip", gossip, {
  title: "B cannot reach C, asks A to try, suspects C, and finally declares it failed",
  run: "nodes=3,joined=1,seed=1,until=7000,do=1.crash.n3",
  names: { n1: "A", n3: "C", n2: "B" },
  shown: [
    ["n3", /^crashes/, "crashes", ""],
    ["n2", /^sends ping n3/, "ping C", ""],
    ["n2", /^sends indirectPing n3/, "A, try C", ""],
    ["n1", /^sends ping n3 #2/, "ping C", ""],
    ["n2", /^sends ping n1 .*suspect n3/, "suspects C", "after 1 s"],
    ["n1", /^notes suspected/, "suspects C", ""],
    ["n2", /^outputs failed n3/, "C has failed", "4 s later"],
  ],
});

check("chubby", chubby, {
  title: "A paused client loses its lock, and the file server rejects its late write",
  run: "fileServer=1,seed=1,until=9000,do=1500.ask.c1.9~3000.pause.c1~6500.ask.c2.21~7800.resume.c1",
  names: { n3: "Chubby", c1: "Ada", c2: "Bob", fs: "files" },
  shown: [
    ["n3", /^sends answer .* held generation=5/, "grants", "number 5"],
    ["c1", /^notes held/, "has lock", "then freezes"],
    ["n3", /^sends answer .* held generation=8/, "grants", "number 8"],
    ["c2", /^sends write with exclusive@8/, "writes", "with 8"],
    ["fs", /^notes write client=c2 .*isAccepted=true/, "accepts", ""],
    ["c1", /^sends write with exclusive@5/, "wakes, writes", "with 5"],
    ["fs", /^notes write client=c1 .*isAccepted=false/, "rejects", "5 < 8"],
  ],
});

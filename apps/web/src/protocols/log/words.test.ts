/**
 * Checks that the pages for Paxos, Zab and ZooKeeper each use their own terminology, and not Raft's or each other's.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type ComponentChildren, isValidElement } from "preact";

import { routeAt } from "../../page/address.ts";
import { Session } from "../../play/session.ts";
import { loadDisplay, loadLessons, PROTOCOLS } from "../catalogue.ts";

const RAFT = /\b(raft|terms?|vot(es?|ed|ers?|ing)|candidates?|entry|entries|logs?|index)\b/i;
const PAXOS = /\b(ballots?|promise[sd]?|slots?|acceptors?|proposers?|chosen)\b/i;
const ZAB = /\b(epochs?|zxids?|history|histories)\b/i;

const CASES = [
  {
    name: "paxos",
    own: ["ballot", "promised", "slot", "acceptor", "chosen"],
    foreign: [RAFT, ZAB],
    faults: "paxos@1,nodes=5,keepEntries=4,seed=1,scenario=swarm",
  },
  {
    name: "zab",
    own: ["epoch", "histories", "discovery", "synchronisation", "broadcast", "⟨1,1⟩"],
    foreign: [RAFT, PAXOS],
    faults: "zab@1,nodes=5,keepEntries=4,seed=1,scenario=swarm",
  },
  {
    name: "zookeeper",
    own: ["session", "ephemeral", "watch", "zxid"],
    foreign: [RAFT, PAXOS],
    faults: "zookeeper@2,seed=1,scenario=swarm",
  },
];

/** Collects all texts in a picture, including those for screen readers. */
function textsOf(children: ComponentChildren): readonly string[] {
  if (Array.isArray(children)) return children.flatMap(textsOf);
  if (!isValidElement(children)) return typeof children === "string" ? [children] : [];
  const { type, props } = children;
  if (typeof type === "function") return textsOf((type as (props: unknown) => ComponentChildren)(props));
  return textsOf([(props as { "aria-label"?: string })["aria-label"], props.children]);
}

/** Collects the texts that the page shows at twenty moments of a run. */
async function shown(line: string, endMs: number) {
  const { display, run } = await routeAt(line);
  const session = new Session(display, run);
  const [pictures, others]: [string[], string[]] = [[], []];
  for (let part = 1; part <= 20; part++) {
    session.seek((endMs * part) / 20);
    const { frame } = session;
    const { text, explanation } = display.headline(frame);
    others.push(text, explanation);
    pictures.push(...textsOf(display.stage({ frame, display, width: 700, height: 400 })));
  }
  return { pictures, all: [...pictures, ...others, ...session.frame.events.map(({ text }) => text)] };
}

for (const { name, own, foreign, faults } of CASES) {
  test(`${name}: the picture uses its protocol's terms, and no text uses another protocol's`, async () => {
    const { guide, messages, timer, goals, operations } = (await loadDisplay(name))!;
    const lessons = await loadLessons(PROTOCOLS.find((each) => each.name === name)!);
    const runs = [await shown(faults, 3000)];
    for (const { run, endMs } of lessons) runs.push(await shown(run, endMs));
    const pictures = runs.flatMap((each) => each.pictures).join("\n");
    for (const word of own) assert.ok(pictures.includes(word), word);
    const fixed = [guide, messages?.legend.map(([, text]) => text), timer?.text, goals, operations, lessons];
    const texts = [JSON.stringify(fixed), ...new Set(runs.flatMap(({ all }) => all))];
    for (const words of foreign) for (const text of texts) assert.doesNotMatch(text, words);
  });
}

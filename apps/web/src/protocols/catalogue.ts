/** The list of protocols that the lab can show. Each protocol's code is loaded on demand. */

import type { Display } from "./display.ts";
import type { Lesson } from "./lesson.ts";

export interface Protocol {
  /** The protocol's name in the simulator. An encoded run starts with it, as in `raft@1,…`. */
  readonly name: string;
  readonly title: string;
  /**
   * The folder that holds the protocol's display, its lessons and their transcript. Related protocols share one folder.
   */
  readonly family: string;
  /** The folders whose `style.css` the protocol's picture needs. */
  readonly styles: readonly string[];
  display(): Promise<{ readonly display: Display }>;
  /** Loads the lessons of all protocols in the `family` folder. */
  lessons(): Promise<{ readonly LESSONS: readonly Lesson[] }>;
}

export const PROTOCOLS: readonly Protocol[] = [
  {
    name: "raft",
    title: "Raft",
    family: "raft",
    styles: ["raft"],
    display: () => import("./raft/display.ts"),
    lessons: () => import("./raft/lessons.ts"),
  },
  {
    name: "paxos",
    title: "Multi-Paxos",
    family: "paxos",
    styles: ["log"],
    display: () => import("./paxos/display.ts"),
    lessons: () => import("./paxos/lessons.ts"),
  },
  {
    name: "zab",
    title: "Zab",
    family: "zab",
    styles: ["log"],
    display: () => import("./zab/display.ts"),
    lessons: () => import("./zab/lessons.ts"),
  },
  {
    name: "zookeeper",
    title: "ZooKeeper",
    family: "zookeeper",
    styles: ["log", "zookeeper"],
    display: () => import("./zookeeper/display.ts"),
    lessons: () => import("./zookeeper/lessons.ts"),
  },
  {
    name: "chubby",
    title: "Chubby",
    family: "chubby",
    styles: ["chubby"],
    display: () => import("./chubby/display.ts"),
    lessons: () => import("./chubby/lessons.ts"),
  },
  {
    name: "two-phase",
    title: "Two-phase commit",
    family: "commit",
    styles: ["commit"],
    display: () => import("./commit/two-phase.ts"),
    lessons: () => import("./commit/lessons.ts"),
  },
  {
    name: "three-phase",
    title: "Three-phase commit",
    family: "commit",
    styles: ["commit"],
    display: () => import("./commit/three-phase.ts"),
    lessons: () => import("./commit/lessons.ts"),
  },
  {
    name: "gossip",
    title: "Gossip",
    family: "gossip",
    styles: ["gossip"],
    display: () => import("./gossip/display.ts"),
    lessons: () => import("./gossip/lessons.ts"),
  },
  {
    name: "vector-clocks",
    title: "Vector clocks",
    family: "clocks",
    styles: ["clocks"],
    display: () => import("./clocks/display.tsx"),
    lessons: () => import("./clocks/lessons.ts"),
  },
  {
    name: "crdt-text",
    title: "CRDT: text",
    family: "crdt",
    styles: ["crdt"],
    display: () => import("./crdt/text.ts"),
    lessons: () => import("./crdt/lessons.ts"),
  },
  {
    name: "crdt",
    title: "CRDT: cart and counter",
    family: "crdt",
    styles: ["crdt"],
    display: () => import("./crdt/cart.tsx"),
    lessons: () => import("./crdt/lessons.ts"),
  },
  {
    name: "proof-of-authority",
    title: "Proof of authority (blockchain)",
    family: "chain",
    styles: ["chain"],
    display: () => import("./chain/authority.ts"),
    lessons: () => import("./chain/lessons.ts"),
  },
  {
    name: "proof-of-stake",
    title: "Proof of stake (blockchain)",
    family: "chain",
    styles: ["chain"],
    display: () => import("./chain/stake.ts"),
    lessons: () => import("./chain/lessons.ts"),
  },
  {
    name: "proof-of-work",
    title: "Proof of work (blockchain)",
    family: "chain",
    styles: ["chain"],
    display: () => import("./chain/work.ts"),
    lessons: () => import("./chain/lessons.ts"),
  },
];

/** Loads a protocol's display and its style sheets. Returns `undefined` for an unknown protocol. */
export async function loadDisplay(name: string): Promise<Display | undefined> {
  const protocol = PROTOCOLS.find((each) => each.name === name);
  if (protocol === undefined) return undefined;
  const [{ display }] = await Promise.all([protocol.display(), ...protocol.styles.map(loadStyle)]);
  return display;
}

/** Loads the lessons of the protocol's family, and keeps those that run this protocol. */
export async function loadLessons(protocol: Protocol): Promise<readonly Lesson[]> {
  const { LESSONS } = await protocol.lessons();
  return LESSONS.filter(({ run }) => run.startsWith(`${protocol.name}@`));
}

/**
 * Adds a folder's style sheet to the page. It is never removed, so its rules must match only that folder's pictures.
 */
export async function loadStyle(folder: string): Promise<void> {
  const href = `${folder}.css`;
  // Tests load displays in Node.js, where there is no `document`.
  if (typeof document === "undefined" || document.querySelector(`link[href="${href}"]`)) return;
  const link = Object.assign(document.createElement("link"), { rel: "stylesheet", href });
  await new Promise((resolve) => {
    link.addEventListener("load", resolve);
    link.addEventListener("error", resolve);
    document.head.append(link);
  });
}

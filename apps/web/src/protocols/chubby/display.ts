/**
 * The display for Chubby: a cell with two clients, and a file server that checks the clients' sequencers (fencing
 * tokens).
 */

import type { NodeId } from "@quorate/kernel";
import { type CellNode, type CellVocabulary, chubby, FILES, type Operation as Request } from "@quorate/subjects/chubby";

import type { Frame } from "../../play/frame.ts";
import type { Sentence } from "../../play/recordable.ts";
import type { Display, Operation } from "../display.ts";

import { GOALS } from "./goals.ts";
import { headlineOf } from "./headline.ts";
import { Leases } from "./leases.ts";
import { explain } from "./messages.ts";
import { TimeLine } from "./time-line.tsx";
import { type CellView, viewOf } from "./view.ts";

type Note = CellVocabulary["Note"];

const [FILE] = FILES;

const VERBS = { lock: "acquire", unlock: "release", read: "read", write: "write", remove: "delete", close: "close" };

const EVENTS = {
  cached: ["reads from its cache", false],
  stale: ["learns with its new lease that a cached file has changed", false],
  failover: ["learns of a new master, and empties its cache", false],
  jeopardy: ["notices that its lease is over: its session is in jeopardy", true],
  safe: ["has a lease again: its session is safe", true],
  expired: ["learns that its session has expired, and gives up its locks", true],
  held: ["holds the lock", true],
} as const;

// The casts below are safe because these hooks only receive values from the Chubby simulation.
export const display: Display<CellView> = {
  subject: chubby,
  title: "Chubby",
  guide:
    "Time runs to the right. n1 to n3 are Chubby's replicas, c1 and c2 are clients, and fs is a file server. The bars M1, M2 are a client's leases as the master counts them, and C1, C2 as the client does.",
  settings: { fileServer: 1 },
  sizes: [],
  speed: 0.5,
  stage: TimeLine,

  operations: [
    operation("Acquire", "a", "lock", "asks for the lock, and then writes to the file server"),
    operation("Release", "e", "unlock", "gives up the lock"),
    operation("Read", "r", "read", `reads ${FILE} in the cell, and caches it`),
    operation("Write", "w", "write", `changes ${FILE} in the cell, which invalidates the caches`),
  ],
  goals: GOALS,
  observer: () => new Leases(),
  explain,
  view: (process, before) => viewOf(process as CellNode, before),
  stateText: ({ role, generation }) => (generation === undefined ? role : `${role}, sequencer ${generation}`),
  request: (request) => ({ text: `${VERBS[(request as Request).type]} ${(request as Request).path}` }),
  response: (response) => ({ text: response as string, isServed: response === "done" }),
  sentence: (node, note) => sentence(node, note as Note),
  target,
  headline: headlineOf,
};

function operation(label: string, key: string, type: Request["type"], effect: string): Operation {
  const isLock = type === "lock" || type === "unlock";
  return {
    label,
    key,
    hint: `The selected client, or the first that runs, ${effect}`,
    accepts: (request) => (request as Request).type === type && (isLock || (request as Request).path === FILE),
  };
}

function target({ running }: Frame<CellView>, selected?: NodeId): NodeId | undefined {
  const clients = running.filter(({ view }) => view!.role === "client").map(({ id }) => id);
  return clients.find((id) => id === selected) ?? clients[0];
}

function sentence(node: NodeId, note: Note): Sentence | undefined {
  if (note.type === "replica") return undefined;
  if (note.type === "write") {
    const { client, generation, isAccepted } = note;
    const verb = isAccepted ? "accepts" : "rejects";
    return { text: `${node} ${verb} ${client}'s write with sequencer ${generation}`, isMajor: !isAccepted };
  }
  const [text, isMajor] = EVENTS[note.type];
  return { text: `${node} ${text}`, isMajor };
}

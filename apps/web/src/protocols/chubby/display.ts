/**
 * The display for Chubby: a cell with two clients, and a file server that checks the clients' sequencers (fencing
 * tokens).
 */

import type { NodeId } from "@quorate/kernel";
import {
  type CellNode,
  type CellVocabulary,
  chubby,
  FILES,
  type Operation as Request,
} from "@quorate/specs/chubby";

import type { Frame } from "../../play/frame.ts";
import type { Sentence } from "../../play/recordable.ts";
import type { Display, Operation } from "../display.ts";

import { GOALS } from "./goals.ts";
import { headlineOf } from "./headline.ts";
import { Leases } from "./leases.ts";
import { TimeLine } from "./time-line.tsx";
import { type CellView, viewOf } from "./view.ts";

type Note = CellVocabulary["Note"];

const [FILE] = FILES;

const VERBS = {
  lock: "acquire",
  unlock: "release",
  read: "read",
  write: "write",
  remove: "delete",
  close: "close",
};

const EVENTS = {
  cached: ["reads from its cache", false],
  stale: ["receives an invalidation with its new lease", false],
  failover: ["receives the epoch of a new master, and empties its cache", false],
  jeopardy: ["notices that its lease is over: its session is in jeopardy", true],
  safe: ["has a lease again: its session is safe", true],
  expired: ["gives up its expired session, with its locks", true],
  held: ["holds the lock", true],
} as const;

// The casts below are safe because these hooks only receive values from the Chubby simulation.
export const display: Display<CellView> = {
  subject: chubby,
  title: "Chubby",
  purpose:
    "A lock service: a client holds a lock as long as its KeepAlives renew the lease of its session. The master counts the leases M, the client the shorter leases C.",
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
  chronicle: () => new Leases(),
  view: (process, before) => viewOf(process as CellNode, before),
  stateText: ({ role, generation }) =>
    generation === undefined ? role : `${role}, sequencer ${generation}`,
  request: (request) => ({
    text: `${VERBS[(request as Request).type]} ${(request as Request).path}`,
  }),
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
    accepts: (request) =>
      (request as Request).type === type && (isLock || (request as Request).path === FILE),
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
    return {
      text: `${node} ${verb} a write of ${client} with sequencer ${generation}`,
      isMajor: !isAccepted,
    };
  }
  const [text, isMajor] = EVENTS[note.type];
  return { text: `${node} ${text}`, isMajor };
}

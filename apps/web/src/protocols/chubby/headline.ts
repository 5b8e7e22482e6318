/** The state of the lock and the sessions in one sentence. */

import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";
import type { Headline } from "../display.ts";
import { stateAt } from "./grace.ts";
import { leasesOf, masterOf } from "./leases.ts";
import type { CellView } from "./view.ts";

/** A rejected write stays in the headline for this long. */
const REJECTION_MS = 3_000;

export function headlineOf(frame: Frame<CellView>): Headline {
  const { atMs } = frame;
  const { writes, holders } = leasesOf(frame);
  const rejected = writes.findLast((write) => !write.isAccepted && write.atMs <= atMs);
  if (rejected !== undefined && atMs < rejected.atMs + REJECTION_MS) {
    const text = `The sequencer stops the write of ${rejected.client}`;
    const explanation = `The file server has received a later sequencer than ${rejected.generation}.`;
    return { text, explanation, tone: "good" };
  }
  const [former] = formerHolders(frame);
  if (former !== undefined) {
    const explanation = `The cell has freed the lock, but ${former} has not noticed that. It may still send a write.`;
    return { text: `${former} has lost the lock`, explanation, tone: "bad" };
  }
  const endangered = inJeopardy(frame);
  if (endangered.length > 0) {
    const text =
      endangered.length === 1
        ? `The session of ${endangered[0]} is in jeopardy`
        : `${endangered.length} sessions are in jeopardy`;
    const explanation =
      "After its lease, a client uses neither cache nor locks. A master can still save the session in the grace period.";
    return { text, explanation, tone: "waiting" };
  }
  const master = masterOf(frame);
  if (master === undefined) {
    return {
      text: "The cell has no master",
      explanation: "No lease is renewed until a majority of the replicas has elected one.",
      tone: "waiting",
    };
  }
  const holder = holders.at(atMs);
  if (holder === undefined) {
    return {
      text: "The lock is free",
      explanation: `The master, ${master}, holds each KeepAlive for a while, and answers it with a new lease.`,
      tone: "good",
    };
  }
  const explanation = `Its sequencer is ${holder.generation}. The lock is freed if the master's lease for ${holder.client} runs out.`;
  return { text: `${holder.client} holds the lock`, explanation, tone: "good" };
}

/** Returns the clients that still believe they hold the lock, although they have lost it. */
export function formerHolders(frame: Frame<CellView>): readonly NodeId[] {
  const { clients, holders } = leasesOf(frame);
  const current = holders.at(frame.atMs)?.generation;
  return [...clients.keys()].filter(
    (id) => (frame.node(id).view?.generation ?? current) !== current,
  );
}

function inJeopardy(frame: Frame): readonly NodeId[] {
  const clients = [...leasesOf(frame).clients];
  return clients.flatMap(([id, sessions]) =>
    stateAt(sessions, frame.atMs) === "jeopardy" ? [id] : [],
  );
}

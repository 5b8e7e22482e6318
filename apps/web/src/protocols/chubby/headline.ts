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
    const text = `The file server rejects ${rejected.client}'s late write`;
    const explanation = `The write has sequencer ${rejected.generation}, and the file server has already seen a higher one.`;
    return { text, explanation, tone: "good" };
  }
  const [former] = formerHolders(frame);
  if (former !== undefined) {
    const explanation = `Chubby has freed the lock, but ${former} has not noticed, and may still send a write.`;
    return { text: `${former} has lost the lock`, explanation, tone: "bad" };
  }
  const endangered = inJeopardy(frame);
  if (endangered.length > 0) {
    const text =
      endangered.length === 1
        ? `${endangered[0]}'s session is in jeopardy`
        : `${endangered.length} sessions are in jeopardy`;
    const explanation =
      "A client whose lease has run out stops using its locks. A master can still save the session during the grace period.";
    return { text, explanation, tone: "waiting" };
  }
  const master = masterOf(frame);
  if (master === undefined) {
    return {
      text: "Chubby has no master",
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
  return [...clients.keys()].filter((id) => (frame.node(id).view?.generation ?? current) !== current);
}

function inJeopardy(frame: Frame): readonly NodeId[] {
  const clients = [...leasesOf(frame).clients];
  return clients.flatMap(([id, sessions]) => (stateAt(sessions, frame.atMs) === "jeopardy" ? [id] : []));
}

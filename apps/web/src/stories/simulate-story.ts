/**
 * Runs a story's scenes in the simulator. Each step claims that certain messages arrive or that the nodes reach a
 * certain state, and this file finds the part of the simulation in which that happens.
 */

import { readToken } from "@quorate/lab";

import { routeAt } from "../page/address.ts";
import type { Frame } from "../play/frame.ts";
import { Session } from "../play/session.ts";
import {
  type Beat,
  type Card,
  cardText,
  lastUp,
  type Request,
  type Scene,
  type Step,
  type Story,
  type Trip,
} from "./story.ts";
import { Trips } from "./trips.ts";

/** A claim that has not come true after this much virtual time counts as false. */
const CLAIM_TIMEOUT_MS = 10_000;

/** @throws Error if a step's claim does not come true, or if the run violates one of the protocol's invariants. */
export async function simulateStory({ scenes }: Pick<Story, "scenes">): Promise<readonly Beat[]> {
  const routes = await Promise.all(scenes.map(({ run }) => routeAt(run)));
  return scenes.flatMap((scene, at) => {
    const session = new Session(routes[at]!.display, routes[at]!.run);
    session.seek(scene.startMs ?? 0);
    const trips = new Trips(session, scene);
    // Hide what later scenes reveal, except for their own actors. An actor of the same name may already appear in this
    // scene.
    const revealedLater = scenes.slice(at + 1).flatMap(({ steps, cast = {} }) => {
      return revealedBy(steps).filter((name) => !(name in cast));
    });
    return scene.steps.map((step, i) => {
      const fromMs = session.nowMs;
      const drawn = simulateStep(session, scene, step, trips);
      const hidden = new Set([...revealedBy(scene.steps.slice(i + 1)), ...revealedLater]);
      const title = scene.steps.slice(0, i + 1).findLast((each) => each.title)?.title ?? scene.title;
      return { scene, step, title, session, fromMs, toMs: session.nowMs, trips: drawn, hidden };
    });
  });
}

function revealedBy(steps: readonly Step[]): readonly string[] {
  return steps.flatMap(({ reveals = [] }) => reveals);
}

function simulateStep(session: Session, scene: Scene, step: Step, trips: Trips): readonly Trip[] {
  const { messages = [], state = {}, lastsMs = 0 } = step;
  const lastMs = session.nowMs + CLAIM_TIMEOUT_MS;
  const fail = (why: string): Error => new Error(`"${step.text}" is not true in ${session.line}: ${why}`);
  const advance = (): void => {
    session.seek(session.nowMs + 1);
    const { finding } = session.recording;
    if (finding !== undefined) throw fail(finding.text);
  };
  const missing = (): string | undefined => {
    if (trips.matching(messages) !== undefined) return contradiction(session.frame, scene, state);
    return `no message "${messages.find((each) => trips.matching([each]) === undefined)}" arrives`;
  };
  trips.beginStep();
  for (const action of step.do ?? []) act(session, trips, action);
  for (let why = missing(); why !== undefined; why = missing()) {
    if (session.nowMs >= lastMs) throw fail(why);
    advance();
  }
  for (let left = lastsMs; left > 0; left--) {
    advance();
    const why = missing();
    if (why !== undefined) throw fail(why);
  }
  return trips.matching(messages)!;
}

function act(session: Session, trips: Trips, action: string | Request): void {
  if (typeof action === "string") {
    const token = readToken(`0.${action}`);
    if (token.type === "action") session.act(token.action);
    return;
  }
  const { client, node, what } = action;
  if (typeof what !== "string") session.ask(node, what);
  else
    session.operate(
      session.display.operations.find(({ label }) => label === what)!,
      node,
    );
  if (client !== undefined) trips.asked(client);
}

/** Describes a card that contradicts the claimed state, if there is one. */
function contradiction(frame: Frame, scene: Scene, state: NonNullable<Step["state"]>): string | undefined {
  for (const [who, pattern] of Object.entries(state)) {
    for (const id of who === "*" ? frame.nodes.map((node) => node.id) : [who]) {
      const text = cardText(cardOf(frame, scene, id));
      if (!pattern.test(text)) return `${id} is "${text}", which does not match ${pattern}`;
    }
  }
  return undefined;
}

/** Describes an actor. A node that has crashed keeps the values that it last had, because its disk still holds them. */
function cardOf(frame: Frame, scene: Scene, id: string): Card {
  const node = frame.nodes.find((each) => each.id === id);
  if (node === undefined) return scene.card(frame, id);
  if (node.view !== undefined) {
    return { ...scene.card(frame, id), ...(node.isPaused && { role: "frozen", tone: "bad" }) };
  }
  const { rows = [] } = scene.card(lastUp(frame, id), id);
  return { role: "crashed", tone: "bad", rows: rows.filter(({ items }) => items !== undefined) };
}

/** Returns the cards that the reader sees at a moment of a step, without what the story has not introduced yet. */
export function visibleCards({ scene, session, hidden }: Beat, atMs: number): ReadonlyMap<string, Card> {
  const frame = session.frame.at(atMs);
  const nodes = frame.nodes.map(({ id }) => id);
  const ids = scene.cast === undefined ? nodes.slice(0, hidden.has("crowd") ? 1 : undefined) : Object.keys(scene.cast);
  return new Map(
    ids
      .filter((id) => !hidden.has(id))
      .map((id) => {
        const card = cardOf(frame, scene, id);
        const rows = card.rows?.filter(({ label }) => !hidden.has(label)) ?? [];
        const hidesRole = hidden.has("role") && nodes.includes(id) && card.tone !== "bad";
        return [id, hidesRole ? { role: "server", rows } : { ...card, rows }];
      }),
  );
}

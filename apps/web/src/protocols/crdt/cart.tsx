/** Replicated data types: a shopping cart and a counter that each replica changes on its own. */

import type { NodeId } from "@quorate/kernel";
import {
  commandText,
  crdt as subject,
  type ShopMessage,
  type ShopReplica,
  type ShopVocabulary,
} from "@quorate/subjects/crdt";
import type { ComponentChildren } from "preact";

import type { Frame, FrameNode } from "../../play/frame.ts";
import type { Sentence } from "../../play/recordable.ts";
import type { Display, Goal, Headline, Operation, StageProps } from "../display.ts";
import { isEditedApart, Replicas, type Versioned } from "./replicas.tsx";

export interface CartView extends Versioned {
  readonly cart: readonly string[];
  readonly visits: number;
  /** The replica's version vector as a string. Replicas with equal strings have applied the same changes. */
  readonly version: string;
}

type Request = ShopVocabulary["Request"];

const GOALS: readonly Goal<CartView>[] = [
  {
    title: "Edit",
    task: "Click n2, and press Add. When do the others get the item?",
    lesson: "The replica accepted the edit on its own, and sent it to all others afterwards.",
    isReached: (frame) => isConverged(frame) && frame.operations.some(({ node }) => node === "n2"),
  },
  {
    title: "Edit apart",
    task: "Isolate a replica, click it, and press Visit. Then press Visit on another replica.",
    lesson: "Both edits were accepted, although the replicas could not reach each other.",
    isReached: (frame, sinceMs) => !isConverged(frame) && isEditedApart(frame, sinceMs),
  },
  {
    title: "Converge",
    task: "Press Reconnect.",
    lesson: "Both visits count, and the result does not depend on the order of the messages.",
    isReached: isConverged,
  },
];

const EXPLANATIONS: Readonly<Record<ShopMessage["type"], readonly [name: string, text: string]>> = {
  version: [
    "what I have",
    "The sender lists how many changes it has from each replica, so that the receiver can send the rest.",
  ],
  changes: ["changes", "The sender passes on changes, which the receiver merges into its own copy."],
  heartbeat: ["heartbeat", "The sender says how many messages it has sent, so that the receiver notices a lost one."],
};

export const display: Display<CartView> = {
  subject,
  title: "CRDT: cart and counter",
  guide:
    "Each card is a replica with a shopping cart and a counter of visits. Its version vector counts how many changes it has received from each replica.",
  sizes: [2, 3, 4, 5],
  settings: { nodes: 3 },
  stage: CartPicture,
  messages: {
    legend: [
      ["data", "changes"],
      ["heartbeat", "version vector or heartbeat"],
    ],
    kindOf: (message) => (typeOf(message) === "changes" ? "data" : "heartbeat"),
    isReply: () => false,
  },
  operations: [
    operation("Add", "a", "An item is added to the cart at the selected replica"),
    operation("Remove", "x", "An item is removed from the cart at the selected replica"),
    operation("Visit", "v", "The counter of visits is increased at the selected replica"),
  ],
  goals: GOALS,
  explain: (message) => EXPLANATIONS[typeOf(message)],
  view: (process, before) => viewOf(process as unknown as ShopReplica, before),
  stateText: (view) => `${cartText(view)}, ${visitsText(view)}`,
  request: (request) => ({ text: commandText(request as Request) }),
  response: () => ({ text: "done", isServed: true }),
  sentence: (node, note) => sentence(node, note as ShopVocabulary["Note"]),
  target: ({ running }, selected) => selected ?? running[0]?.id,
  headline: headlineOf,
};

function operation(label: string, key: string, hint: string): Operation {
  const accepts = (request: unknown): boolean => {
    return commandText(request as Request).startsWith(label.toLowerCase());
  };
  return { label, key, hint, accepts };
}

function typeOf(message: unknown): ShopMessage["type"] {
  return (message as ShopMessage).type;
}

/**
 * Extracts what the page shows of a replica. Returns the previous result, `before`, if the replica's version vector has
 * not changed.
 */
function viewOf(replica: ShopReplica, before: CartView | undefined): CartView {
  const version = JSON.stringify(replica.version);
  if (before?.version === version) return before;
  // An actor id has the form `node~number`, with a new number at each start. Add up the counters of each node.
  const vector = new Map<NodeId, number>();
  for (const actor of replica.version.actors) {
    const node = actor.split("~")[0]!;
    vector.set(node, (vector.get(node) ?? 0) + replica.version.get(actor));
  }
  const { cart, visits } = replica.value;
  return { cart: [...cart].toSorted(), visits, version, vector };
}

function sentence(node: NodeId, { peer }: ShopVocabulary["Note"]): Sentence {
  return { text: `${node} has missed a message from ${peer}, and reconnects to catch up`, isMajor: true };
}

function isConverged({ running }: Frame<CartView>): boolean {
  return running.every(({ view }) => view!.version === running[0]!.view!.version);
}

function headlineOf(frame: Frame<CartView>): Headline {
  if (isConverged(frame)) {
    return {
      text: "All replicas have the same value",
      explanation: "Each accepts edits without asking the others.",
      tone: "good",
    };
  }
  return {
    text: "The replicas differ",
    explanation: "Once all have received all changes, they have the same value again.",
    tone: "waiting",
  };
}

function CartPicture(props: StageProps): ComponentChildren {
  const value = ({ view }: FrameNode<CartView>) => (
    <p class="cart">{view !== undefined && `${cartText(view)} · ${visitsText(view)}`}</p>
  );
  return <Replicas {...props} vectorName="version vector" value={value} />;
}

function cartText({ cart }: CartView): string {
  return cart.length === 0 ? "empty cart" : cart.join(", ");
}

function visitsText({ visits }: CartView): string {
  return visits === 1 ? "1 visit" : `${visits} visits`;
}

/** Replicated data types: a shopping cart and a counter that each replica changes on its own. */

import type { NodeId } from "@quorate/kernel";
import {
  commandText,
  crdt as subject,
  type ShopReplica,
  type ShopVocabulary,
} from "@quorate/specs/crdt";

import type { Frame } from "../../play/frame.ts";
import type { Display, Goal, Headline, Operation, PanelProps } from "../display.ts";
import type { Sentence } from "../../play/recordable.ts";
import { ColumnHeadings, NodeHeading } from "../../stage/headings.tsx";

interface CrdtView {
  readonly cart: readonly string[];
  readonly visits: number;
  /** Replicas with equal texts have the same changes. */
  readonly version: string;
}

type Request = ShopVocabulary["Request"];

const GOALS: readonly Goal<CrdtView>[] = [
  {
    title: "Edit",
    task: "Press Play. Then select a node and press Add: when do the others have the item?",
    lesson: "The node accepted the edit on its own, and sent it to all others afterwards.",
    isReached: (frame) => servedAfter(frame, 0).length > 0 && isConverged(frame),
  },
  {
    title: "Edit apart",
    task: "Isolate a node. Press Visit there, and at another node.",
    lesson: "Both edits were accepted, although the nodes could not reach each other.",
    isReached: (frame, sinceMs) => {
      const served = servedAfter(frame, sinceMs);
      const isApart = served.some((a) => served.some((b) => frame.isCut(a.node, b.node)));
      return isApart && !isConverged(frame);
    },
  },
  {
    title: "Converge",
    task: "Press Repair everything, and wait.",
    lesson: "Both visits count. The merged value does not depend on the order of the messages.",
    isReached: isConverged,
  },
];

export const display: Display<CrdtView> = {
  subject,
  title: "CRDT",
  purpose:
    "Each of these servers accepts changes on its own, even while it reaches no other. The data type merges them, so that all have the same value in the end.",
  settings: { nodes: 3 },
  timer: undefined,
  kinds: [
    ["data", "changes"],
    ["heartbeat", "versions"],
  ],
  operations: [
    operation("Add", "a", "An item is added to the cart at the selected node"),
    operation("Remove", "x", "An item is removed from the cart at the selected node"),
    operation("Visit", "v", "The counter of visits is increased at the selected node"),
  ],
  goals: GOALS,
  view: (process, before) => viewOf(process as unknown as ShopReplica, before),
  writes: () => undefined,
  face: ({ visits, cart }) => ({
    tone: "following",
    role: cart.length === 0 ? "empty cart" : cart.join(", "),
    detail: visits === 1 ? "1 visit" : `${visits} visits`,
  }),
  kindOf: (message) => (typeOf(message) === "digest" ? "heartbeat" : "data"),
  isReply: (message) => (message as { readonly answer?: boolean }).answer === true,
  request: (request) => ({ text: requestText(request as Request) }),
  response: (response) => {
    const isServed = typeOf(response) === "edited";
    return { text: isServed ? "done" : "refused, the node has no state yet", isServed };
  },
  sentence: (node, note) => sentence(node, note as ShopVocabulary["Note"]),
  target: ({ running }, selected) => selected ?? running[0]?.id,
  headline: headlineOf,
  panel: CrdtPanel,
};

function operation(label: string, key: string, hint: string): Operation {
  const accepts = (request: unknown): boolean => {
    return requestText(request as Request).startsWith(label.toLowerCase());
  };
  return { label, key, hint, accepts };
}

function typeOf(value: unknown): string {
  return (value as { readonly type: string }).type;
}

function requestText(request: Request): string {
  return request.type === "edit" ? commandText(request.command) : request.type;
}

/** Returns `before` if nothing has changed. */
function viewOf(replica: ShopReplica, before: CrdtView | undefined): CrdtView {
  const version = JSON.stringify(replica.version);
  if (before?.version === version) return before;
  if (replica.version.size === 0) return { cart: [], visits: 0, version };
  const { cart, visits } = replica.value;
  return { cart: [...cart].toSorted(), visits, version };
}

function sentence(node: NodeId, note: ShopVocabulary["Note"]): Sentence | undefined {
  switch (note.type) {
    case "joined":
      return { text: `${node} has received a state, and accepts edits`, isMajor: false };
    case "gap":
      return {
        text: `${node} lacks earlier changes of ${note.from}, and asks for them`,
        isMajor: true,
      };
    default:
      return undefined;
  }
}

function isConverged({ running }: Frame<CrdtView>): boolean {
  return running.every(({ view }) => view!.version === running[0]!.view!.version);
}

function servedAfter({ operations }: Frame<CrdtView>, sinceMs: number) {
  return operations.filter(({ atMs, response }) => atMs > sinceMs && response?.isServed === true);
}

function headlineOf(frame: Frame<CrdtView>): Headline {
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

function CrdtPanel({ frame, onSelect }: PanelProps<CrdtView>) {
  return (
    <section class="card logs" aria-label="Values">
      <h2>Values</h2>
      <table>
        <ColumnHeadings columns={["cart", "visits"]} />
        <tbody>
          {frame.nodes.map(({ id, view }) => (
            <tr key={id}>
              <NodeHeading id={id} onSelect={onSelect} />
              <td>
                <span class="entry stored">
                  {view === undefined ? "down" : view.cart.join(", ") || "empty"}
                </span>
              </td>
              <td>
                <span class="entry stored">{view?.visits ?? "–"}</span>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

/** One step of a run, as data that can be printed and replayed. */

import { type Format, type NodeId, plainText, unreachable, type Vocabulary } from "@quorate/kernel";

import { STEP } from "../notation.ts";

export type Action<V extends Vocabulary> = {
  /** The values that `ctx.choose` returned in this step, if it was called. */
  readonly choices?: readonly number[];
} & (
  | ({ readonly type: "deliver" | "duplicate" | "drop" } & Envelope<V>)
  | { readonly type: "timeout"; readonly node: NodeId; readonly timer: V["Timer"] }
  /**
   * A node receives a request. The model lists the requests for each node, and `ask` is an index into this node's list.
   */
  | { readonly type: "ask"; readonly node: NodeId; readonly ask: number; readonly request: V["Request"] }
  | { readonly type: "sync"; readonly node: NodeId; readonly count: number }
  | { readonly type: "crash"; readonly node: NodeId; readonly kept: number }
  | { readonly type: "start"; readonly node: NodeId }
  | { readonly type: "hint"; readonly node: NodeId; readonly peer: NodeId }
  | { readonly type: "tick" }
);

export type ActionFormat<V extends Vocabulary> = Pick<Format<V, never>, "message" | "request">;

const PLAIN: ActionFormat<Vocabulary> = { message: plainText, request: plainText };

/** Formats an action as one line, in the notation of transcripts and traces. */
export function actionText<V extends Vocabulary>(action: Action<V>, format: ActionFormat<V> = PLAIN): string {
  const choices = action.choices === undefined ? "" : ` (chooses ${action.choices.join(", ")})`;
  return `${stepText(action, format)}${choices}`;
}

function stepText<V extends Vocabulary>(action: Action<V>, format: ActionFormat<V>): string {
  switch (action.type) {
    case "deliver":
      return STEP.message(action.to, action.from, format.message(action.message));
    case "duplicate":
      return `${STEP.message(action.to, action.from, format.message(action.message))} (duplicate)`;
    case "drop":
      return `lost ${action.from}>${action.to} ${format.message(action.message)}`;
    case "timeout":
      return STEP.timer(action.node, action.timer);
    case "ask":
      return STEP.request(action.node, format.request(action.request));
    case "sync":
      return STEP.sync(action.node, ` (${records(action.count)})`);
    case "crash":
      return `${STEP.crash(action.node)}; its disk keeps ${records(action.kept)} of those being written`;
    case "start":
      return STEP.start(action.node);
    case "hint":
      return STEP.unreachable(action.node, action.peer);
    case "tick":
      return "time passes";
    default:
      return unreachable(action);
  }
}

function records(count: number): string {
  return count === 1 ? "1 record" : `${count} records`;
}

export interface Envelope<V extends Vocabulary> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: V["Message"];
}

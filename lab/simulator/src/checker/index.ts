export { type Action, actionText } from "./action.ts";
export type { Ask, Budgets, HistoryEvent, History, Model, Network, NodeView, Symmetry, View } from "./model.ts";
export type { Envelope } from "./action.ts";
export { nextActions } from "./next-actions.ts";
export { ImpossibleAction, Path } from "./path.ts";
export { check, type CheckOptions, type Progress, type Verdict, type Violation } from "./search.ts";

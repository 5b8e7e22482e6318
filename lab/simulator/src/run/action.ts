/** External actions on a cluster: faults and client operations. They come from a nemesis or from a recorded run. */

import { type NodeId, type Process, unreachable, type Vocabulary } from "@quorate/kernel";

import type { Way } from "../simulator/network.ts";
import type { Simulation } from "../simulator/simulation.ts";

/**
 * At the end of a run, a subset of the nodes (the "core") must recover. This type says what happens to the other nodes:
 * they are stopped (`down`), isolated (`cut`), or isolated in one direction (`deaf`, `mute`).
 */
export type Outside = "down" | "cut" | "deaf" | "mute";

export type Action =
  | { readonly type: "crash"; readonly node: NodeId }
  | { readonly type: "start"; readonly node: NodeId }
  | { readonly type: "wipe"; readonly node: NodeId }
  | { readonly type: "damage"; readonly node: NodeId }
  /** A node's disk loses a region of the replicated state. */
  | { readonly type: "corrupt"; readonly node: NodeId; readonly region: number }
  /** Saves a copy of a node's disk. A later `restore` rolls the disk back to that copy. */
  | { readonly type: "copy"; readonly node: NodeId }
  | { readonly type: "restore"; readonly node: NodeId }
  /** Makes a node Byzantine: from now on it sends arbitrary messages. */
  | { readonly type: "subvert"; readonly node: NodeId }
  | { readonly type: "upgrade"; readonly node: NodeId }
  | { readonly type: "pause"; readonly node: NodeId }
  | { readonly type: "resume"; readonly node: NodeId }
  | { readonly type: "stall"; readonly node: NodeId }
  | { readonly type: "release"; readonly node: NodeId }
  | { readonly type: "fill"; readonly node: NodeId }
  | { readonly type: "free"; readonly node: NodeId }
  | { readonly type: "jump"; readonly node: NodeId; readonly ms: number }
  | { readonly type: "clog"; readonly node: NodeId; readonly ms: number }
  | { readonly type: "sever"; readonly from: NodeId; readonly to: NodeId }
  | { readonly type: "mend"; readonly from: NodeId; readonly to: NodeId }
  | { readonly type: "partition"; readonly way: Way; readonly side: readonly NodeId[] }
  | { readonly type: "heal" }
  /**
   * A client sends operation number `op` to a node. `words` is the request as text. Without it, the request is random.
   */
  | { readonly type: "ask"; readonly node: NodeId; readonly op: number; readonly words?: readonly string[] }
  /**
   * Ends all faults among the nodes in `core`, which must then converge. `outside` says how the other nodes are
   * excluded.
   */
  | { readonly type: "calm"; readonly outside: Outside; readonly core: readonly NodeId[] };

/**
 * Performs an action, or does nothing if it is impossible. For example, an edited run may try to start a node that is
 * already running. The caller handles `ask` and `calm` actions itself.
 */
export function perform<V extends Vocabulary, P extends Process<V>>(
  simulation: Simulation<V, P>,
  action: Exclude<Action, { readonly type: "ask" | "calm" }>,
): void {
  switch (action.type) {
    case "crash":
      return simulation.crash(action.node);
    case "start":
      return simulation.isUp(action.node) ? undefined : simulation.start(action.node);
    case "wipe":
      return simulation.isUp(action.node) ? undefined : simulation.wipe(action.node);
    case "damage":
      return simulation.damage(action.node);
    case "corrupt":
      return simulation.disk(action.node).corrupt(action.region);
    case "copy":
      return simulation.copies.take(action.node);
    case "restore":
      return simulation.copies.restore(action.node);
    case "subvert":
      return simulation.hostile.add(action.node);
    case "upgrade":
      return simulation.upgrade(action.node);
    case "pause":
      return simulation.pause(action.node);
    case "resume":
      return simulation.resume(action.node);
    case "stall":
      return simulation.stall(action.node);
    case "release":
      return simulation.release(action.node);
    case "fill":
      return simulation.fill(action.node);
    case "free":
      return simulation.free(action.node);
    case "jump":
      return simulation.jump(action.node, action.ms);
    case "clog":
      return simulation.clog(action.node, action.ms);
    case "sever":
      return simulation.sever(action.from, action.to);
    case "mend":
      return simulation.mend(action.from, action.to);
    case "partition":
      return simulation.partition(action.side, action.way);
    case "heal":
      return simulation.heal();
    default:
      return unreachable(action);
  }
}

/** Ends all faults within `core` and excludes the other nodes. */
export function endFaults<V extends Vocabulary, P extends Process<V>>(
  simulation: Simulation<V, P>,
  core: readonly NodeId[],
  outside: Outside,
): void {
  simulation.choices.calm();
  simulation.heal();
  simulation.unclog();
  for (const node of simulation.nodes) {
    simulation.resume(node);
    simulation.release(node);
    simulation.free(node);
    if (outside === "down" && !core.includes(node)) simulation.crash(node);
  }
  if (outside === "cut") simulation.partition(core, "both");
  // A `deaf` node receives nothing from the core, a `mute` one cannot send to it.
  if (outside === "deaf") simulation.partition(core, "out");
  if (outside === "mute") simulation.partition(core, "in");
  for (const node of core) if (!simulation.isUp(node)) simulation.start(node);
}

export function actionText(action: Action): string {
  switch (action.type) {
    case "jump":
      return `${action.node}'s clock jumps ${action.ms} ms ahead`;
    case "corrupt":
      return `the disk of ${action.node} loses region ${action.region}`;
    case "clog":
      return `messages of ${action.node} are delayed for ${action.ms} ms`;
    case "sever":
      return `cut ${action.from}>${action.to}`;
    case "mend":
      return `mend ${action.from}>${action.to}`;
    case "partition": {
      const side = action.side.join(" ");
      if (action.way === "both") return `isolate ${side}`;
      return `isolate ${side}, ${action.way}ward only`;
    }
    case "heal":
      return "repair all links";
    case "ask":
      return `a client sends ${action.node} operation ${action.op}`;
    case "calm":
      return `faults end; the others are ${action.outside}, and ${action.core.join(" ")} must converge`;
    case "stall":
    case "release":
    case "fill":
    case "free":
      return `${action.type} the disk of ${action.node}`;
    case "damage":
    case "wipe":
    case "copy":
      return `${action.type} the disk of ${action.node}`;
    case "subvert":
      return `${action.node} turns hostile`;
    case "restore":
      return `set the disk of ${action.node} back to its copy`;
    case "crash":
    case "start":
    case "upgrade":
    case "pause":
    case "resume":
      return `${action.type} ${action.node}`;
    default:
      return unreachable(action);
  }
}

/**
 * The commands of a transcript's script, one to a line:
 *
 * ```text
 * cluster a b c [name=value …]   create a cluster and start its nodes
 * start|crash|restart|wipe a     start, crash, restart or wipe a node
 * fire a TIMER                   fire a timer, and advance a's clock to its time
 * advance a|* MS                 advance a clock without firing timers
 * ask a WORDS                    send a local request to a node
 * deliver|drop|duplicate WHICH   deliver, drop or duplicate messages in flight
 * delay WHICH                    set messages aside, for `deliver late WHICH`
 * settle [a b]                   deliver until no message is in flight (among these nodes)
 * cut a b / heal                 drop later messages between two nodes / stop doing so
 * hold a / release a             hold a's disk writes / complete them all
 * sync a [N]                     complete the held writes, or only the first N
 * busy a / idle a                collect a's inputs in one batch / end the batch
 * checkpoints a lost|kept        set whether a's checkpoints are completed
 * choose a N…                    set the results of a's next choices
 * unreachable a b                hint to a that b is unreachable
 * show [a] / pending             print a node's state / the messages in flight
 * ```
 *
 * WHICH selects messages. It is `all` or `FROM>TO`, where each side is a comma-separated list of names, or `*` for any.
 * A kind of message may follow, and then a number (the n-th match) or `last`.
 *
 * Put `quietly` before a command to omit its trace, or `fatally` to say that it must stop a node.
 */

import { invariant, type NodeId, type Process, type Vocabulary } from "@quorate/kernel";

import type { Pending, ScriptedCluster } from "./cluster.ts";

type Parameters = readonly string[];

/** Runs one command. @throws Error if the command is invalid. */
export function perform<V extends Vocabulary, P extends Process<V>>(
  simulation: ScriptedCluster<V, P>,
  line: string,
): void {
  const words = line.trim().split(/\s+/);
  const [verb, ...rest] = words;
  invariant(verb !== undefined, "a line has at least one word");
  const [id = ""] = rest;
  switch (verb) {
    case "cluster":
      return found(simulation, rest);
    case "start":
      return simulation.start(id);
    case "crash":
      return simulation.crash(id);
    case "restart":
      if (simulation.node(id).process !== undefined) simulation.crash(id);
      return simulation.start(id);
    case "wipe":
      return simulation.wipe(id);
    case "fire":
      return simulation.fire(id, rest[1] ?? "");
    case "ask":
      return simulation.ask(id, rest.slice(1));
    case "unreachable":
      return simulation.unreachable(id, rest[1] ?? "");
    case "sync":
      return simulation.sync(id, rest[1] === undefined ? Infinity : number(rest[1]));
    case "idle":
      return simulation.idle(id);
    case "deliver":
      for (const pending of select(simulation, rest)) simulation.deliver(pending);
      return;
    case "drop":
      for (const pending of select(simulation, rest)) simulation.drop(pending);
      return;
    case "delay":
      for (const pending of select(simulation, rest)) simulation.delay(pending);
      return;
    case "duplicate":
      for (const pending of select(simulation, rest)) simulation.duplicate(pending);
      return;
    case "settle":
      return simulation.settle(rest.length > 0 ? rest : [...simulation.nodes.keys()]);
    default:
      arrange(simulation, verb, rest);
  }
}

/** Commands that control the environment of the nodes, or only print something. */
function arrange<V extends Vocabulary, P extends Process<V>>(
  simulation: ScriptedCluster<V, P>,
  verb: string,
  rest: Parameters,
): void {
  const [id = "", second = ""] = rest;
  switch (verb) {
    case "advance":
      for (const node of id === "*" ? simulation.nodes.values() : [simulation.node(id)]) {
        node.now += number(second);
      }
      return;
    case "cut":
      simulation.sever(id, second);
      return simulation.sever(second, id);
    case "heal":
      return simulation.heal();
    case "hold":
      simulation.node(id).holding = true;
      return;
    case "release": {
      const node = simulation.node(id);
      node.holding = false;
      if (node.unsynced > 0) simulation.sync(id, Infinity);
      return;
    }
    case "busy":
      simulation.node(id).busy = true;
      return;
    case "checkpoints":
      simulation.node(id).losing = second === "lost";
      return;
    case "choose":
      simulation.node(id).choices.push(...rest.slice(1).map(number));
      return;
    case "show":
      return show(simulation, id === "" ? [...simulation.nodes.keys()] : rest);
    case "pending":
      for (const pending of simulation.pending) simulation.trace.heading(simulation.describe(pending));
      return;
    default:
      throw new Error(`there is no command ${verb}`);
  }
}

function found<V extends Vocabulary, P extends Process<V>>(simulation: ScriptedCluster<V, P>, words: Parameters): void {
  const settings = new Map<string, string>();
  const ids: NodeId[] = [];
  for (const word of words) {
    const [name = "", value] = word.split("=");
    if (value === undefined) ids.push(name);
    else settings.set(name, value);
  }
  simulation.found(ids, settings);
}

function show<V extends Vocabulary, P extends Process<V>>(
  simulation: ScriptedCluster<V, P>,
  ids: readonly NodeId[],
): void {
  for (const id of ids) {
    const { process, armed } = simulation.node(id);
    if (process === undefined) {
      simulation.trace.heading(`${id}: down`);
      continue;
    }
    const timers = armed.length === 0 ? "nothing" : armed.join(" ");
    simulation.trace.heading(`${id}: ${simulation.format.state(process)}; waits for ${timers}`);
  }
}

/**
 * Returns the messages in flight that a command's WHICH argument selects. It throws if there are none, so that outdated
 * scripts fail.
 */
function select<V extends Vocabulary, P extends Process<V>>(
  simulation: ScriptedCluster<V, P>,
  words: Parameters,
): readonly Pending<V>[] {
  const late = words[0] === "late";
  const [which = "all", ...rest] = late ? words.slice(1) : words;
  const [senders = "", receivers = ""] = which === "all" ? ["*", "*"] : which.split(">");
  const ordinal = rest.find((word) => /^(\d+|last)$/.test(word));
  const kind = rest.find((word) => word !== ordinal && word !== "all");
  const is = (names: string, id: NodeId) => names === "*" || names.split(",").includes(id);
  const matching = simulation.pending.filter(
    ({ from, to, message, late: isLate }) =>
      isLate === late &&
      is(senders, from) &&
      is(receivers, to) &&
      (kind === undefined || simulation.kind(message) === kind),
  );
  const chosen =
    ordinal === undefined ? matching : matching.slice(ordinal === "last" ? -1 : number(ordinal) - 1).slice(0, 1);
  if (chosen.length === 0) throw new Error(`no message matches ${words.join(" ")}`);
  return chosen;
}

function number(word: string): number {
  const value = Number(word);
  if (!Number.isSafeInteger(value)) throw new Error(`${word} is not a number`);
  return value;
}

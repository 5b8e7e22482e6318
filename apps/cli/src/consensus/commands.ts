/** `quorate consensus status | move | refresh | defrag`: the consensus protocol and the replicas of each group. */

import { pause } from "@quorate/calls";
import { callOperation } from "@quorate/server/client";
import { HTTP } from "@quorate/server/settings";
import * as v from "valibot";

import { type ClusterFlags, type Endpoints, endpointsOf } from "../cluster/endpoints.ts";
import { ask, operate } from "../cluster/operate.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { type Survey, survey } from "../status/survey.ts";
import { table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";

export interface MoveFlags extends ClusterFlags {
  readonly to: string;
  /** How long to wait for all members to switch, in seconds. */
  readonly wait: number;
}

/** A group's protocol, and the members that use it. */
interface GroupState {
  readonly group: string;
  readonly engine: string;
  /** Increases by one with each switch to another protocol. */
  readonly generation: number;
  readonly leader: string | null;
  readonly term: number;
  /** Members that have completed the group's latest switch of protocol. */
  readonly moved: readonly string[];
  /** Members that have not completed the latest switch of protocol, or that do not answer. */
  readonly behind: readonly string[];
}

const POLL_MS = 200;
/** Timeout for defragmenting one member. It is long because the member copies all of the group's values. */
const DEFRAG_MS = 3_600_000;

const movedSchema = v.object({ group: v.string(), engine: v.string(), generation: v.number(), moved: v.boolean() });

/** @throws CliError if no node answers. */
export async function status(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const states = groupStates(await survey(endpointsOf(flags, HTTP)));
  if (flags.json === true) terminal.write(`${JSON.stringify({ groups: states })}\n`);
  else terminal.write(statusText(states, terminal.paint));
  return states.every(({ leader }) => leader !== null) ? EXIT.fine : EXIT.failed;
}

/**
 * Switches a group to another protocol and waits until all its members have switched.
 * @throws CliError if the cluster rejects the switch or does not answer.
 */
export async function move(group: string, flags: MoveFlags, terminal: Terminal): Promise<ExitStatus> {
  const { to, wait, json = false } = flags;
  const target = endpointsOf(flags, HTTP);
  const startedMs = performance.now();
  const answer = await ask(flags, "/consensus/move", { group, to }, movedSchema);
  const { generation, moved } = answer;
  const print = (line: string): void => {
    if (!json) terminal.write(`${line}\n`);
  };
  if (moved) print(`${group} uses ${to} from generation ${generation} on`);
  let behind = await membersBehind(target, group, generation);
  let printed = "";
  while (behind.length > 0 && performance.now() - startedMs < wait * 1000) {
    const line = `waiting for ${behind.join(", ")}`;
    if (line !== printed) print(line);
    printed = line;
    await pause(POLL_MS);
    behind = await membersBehind(target, group, generation);
  }
  if (json) terminal.write(`${JSON.stringify({ ...answer, behind })}\n`);
  if (behind.length === 0) {
    print(moved ? `all members use ${to}` : `${group} already uses ${to}`);
    return EXIT.fine;
  }
  print(`not switched yet: ${behind.join(", ")}; they will switch once they are connected`);
  return EXIT.failed;
}

/**
 * Makes a member discard its state of a group and fetch a snapshot from another member.
 * @throws CliError if the member does not answer, or no other member has a usable state.
 */
export async function refresh(
  group: string,
  flags: ClusterFlags & { readonly member: string },
  terminal: Terminal,
): Promise<ExitStatus> {
  const { member, json = false } = flags;
  const target = endpointsOf(flags, HTTP);
  const endpoint = endpointOf(member, await survey(target));
  await operate({ ...target, endpoints: [endpoint] }, "/consensus/refresh", { group });
  const text = `${member} has discarded its state of ${group}, and is fetching a snapshot from another member`;
  terminal.write(`${json ? JSON.stringify({ group, member }) : text}\n`);
  return EXIT.fine;
}

/**
 * Defragments a group's value file to return its free space to the file system, one member at a time.
 * @throws CliError if a member does not answer, or has no space for the copy.
 */
export async function defrag(
  group: string,
  flags: ClusterFlags & { readonly member?: string },
  terminal: Terminal,
): Promise<ExitStatus> {
  const target = endpointsOf(flags, HTTP);
  const found = await survey(target);
  const patiently: typeof callOperation = (endpoint, path, body, options) =>
    callOperation(endpoint, path, body, { ...options, timeoutMs: DEFRAG_MS });
  const members = flags.member === undefined ? found.nodes.map(({ name }) => name) : [flags.member];
  for (const member of members) {
    const endpoints = [endpointOf(member, found)];
    await operate({ ...target, endpoints }, "/consensus/defrag", { group }, patiently);
    const text = `${member} has defragmented ${group}`;
    terminal.write(`${flags.json === true ? JSON.stringify({ group, member }) : text}\n`);
  }
  return EXIT.fine;
}

/** @throws CliError if there is no such member. */
function endpointOf(member: string, { nodes }: Survey): string {
  const endpoint = nodes.find(({ name }) => name === member)?.endpoint;
  if (endpoint !== undefined) return endpoint;
  const reason = `there is no member ${member}, only ${nodes.map(({ name }) => name).join(", ")}`;
  throw new CliError({ code: "usage", reason });
}

async function membersBehind(target: Endpoints, group: string, generation: number): Promise<readonly string[]> {
  const state = groupStates(await survey(target)).find((each) => each.group === group);
  // Each switch of protocol increments the generation. A higher one than we are waiting for means that the group has
  // since been switched again.
  if (state === undefined || state.generation < generation) return ["all members"];
  return state.behind;
}

export function groupStates({ nodes, groups }: Survey): readonly GroupState[] {
  return groups.map(({ name: group, leader, term, voters }) => {
    const views = nodes.flatMap(({ name, report }) => {
      const view = report?.groups.find((each) => each.name === group);
      return view === undefined ? [] : [{ name, view }];
    });
    const newest = views.toSorted((a, b) => b.view.generation - a.view.generation)[0]!.view;
    const { engine, generation, learners } = newest;
    const members = [...voters, ...learners];
    const moved = members.filter((member) => {
      return views.some(({ name, view }) => name === member && view.generation === generation);
    });
    const behind = members.filter((member) => !moved.includes(member));
    return { group, engine, generation, leader: leader ?? null, term, moved, behind };
  });
}

function statusText(states: readonly GroupState[], paint: Terminal["paint"]): string {
  const rows = states.map(({ group, engine, generation, leader, term, moved, behind }) => [
    group,
    engine,
    String(generation),
    leader === null ? { text: "none", colour: "red" as const } : leader,
    String(term),
    moved.join(", "),
    behind.length === 0 ? "-" : { text: behind.join(", "), colour: "yellow" as const },
  ]);
  const titles = ["GROUP", "PROTOCOL", "GENERATION", "LEADER", "TERM", "MOVED", "BEHIND"];
  return table(
    titles.map((title) => ({ title })),
    rows,
    paint,
  );
}

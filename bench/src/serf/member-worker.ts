/**
 * Hosts many `SerfAgent`s in one process, each with its own sockets. It reads commands from its standard input, and
 * ends with it: `add NAME HOST SEED` starts a member, and `report` prints all members' views as one line of JSON.
 * bench/hashicorp-serf/main.go does the same.
 */

import { createInterface } from "node:readline";

import { SerfAgent } from "quorate/gossip";

import { emptyView, type MemberView, noteChange } from "./member-view.ts";

const views: MemberView[] = [];
/** Warnings are dropped, because thousands of members would print the same ones. */
const logger = { debug() {}, info() {}, warn() {}, error: console.error };

async function add(name: string, listen: string, seed: string): Promise<void> {
  const agent = await SerfAgent.start({ name, listen, seeds: [seed], profile: "wan", logger });
  const view = { ...emptyView(), alive: agent.members.filter(({ status }) => status === "alive").length };
  agent.onMember((change, member) => noteChange(view, change, member.name));
  agent.onEvent("deploy", () => (view.heardAt = Date.now()));
  views.push(view);
}

for await (const line of createInterface(process.stdin)) {
  const [command, name = "", host = "", seed = ""] = line.split(" ");
  if (command === "add") void add(name, host, seed);
  else console.log(JSON.stringify(views));
}
process.exit();

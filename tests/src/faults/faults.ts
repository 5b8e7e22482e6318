/** The faults of the table, and the members that they hit. */

import { setTimeout as pause } from "node:timers/promises";

import { copyDataDirectory } from "@quorate/testkit/cleanup";

import type { Members } from "./servers.ts";

export interface Fault {
  readonly description: string;
  /** Causes the fault, and resolves to the function that ends it. */
  begin(members: Members, victims: readonly string[]): Promise<() => void>;
}

/** The time between the snapshots of two volumes. */
const SNAPSHOTS_APART_MS = 3000;

export type FaultName = "kill" | "pause" | "cut" | "stall" | "firewall" | "restore";

export const FAULTS: Readonly<Record<FaultName, Fault>> = {
  kill: { description: "The process gets SIGKILL, and is started again afterwards", begin: kill },
  pause: {
    description: "The process gets SIGSTOP, so its connections stay open",
    begin: async (members, victims) => {
      for (const name of victims) members.process(name).pause();
      return () => victims.forEach((name) => members.process(name).resume());
    },
  },
  cut: {
    description: "All packets between the member and its peers are lost, while clients still reach it",
    begin: cut,
  },
  stall: {
    description: "The member's file system is frozen, so its writes do not complete",
    begin: async (members, victims) => {
      for (const name of victims) members.disk(name).freeze();
      return () => victims.forEach((name) => members.disk(name).thaw());
    },
  },
  firewall: {
    description: "The member is killed, and starts again at once, cut off from its peers",
    begin: async (members, victims) => {
      const start = await kill(members, victims);
      const repair = await cut(members, victims);
      start();
      return repair;
    },
  },
  restore: {
    description:
      "The members' volumes are copied 3 s apart under load. Then the members are killed, and start again from the copies",
    begin: async (members, victims) => {
      const snapshot = (name: string): string => `${members.dataDir(name)}.snapshot`;
      for (const name of victims) {
        // A volume's snapshot shows one moment, so the member must not write while we copy.
        members.process(name).pause();
        copyDataDirectory(members.data(name), snapshot(name));
        members.process(name).resume();
        await pause(SNAPSHOTS_APART_MS);
      }
      const start = await kill(members, victims);
      for (const name of victims) copyDataDirectory(snapshot(name), members.data(name));
      return start;
    },
  },
};

interface Target {
  readonly victims: readonly string[];
  /** The member that the cell is about, with which the client begins. */
  readonly subject: string;
}

export interface Reach {
  readonly description: string;
  /** The number of members in the cluster. */
  readonly size: number;
  target(leader: string, followers: readonly string[]): Target;
}

export type ReachName = "follower" | "leader" | "majority" | "all" | "lone";

export const REACHES: Readonly<Record<ReachName, Reach>> = {
  follower: {
    description: "One follower of three members",
    size: 3,
    target: (_, [follower]) => ({ victims: [follower!], subject: follower! }),
  },
  leader: {
    description: "The leader of three members",
    size: 3,
    target: (leader) => ({ victims: [leader], subject: leader }),
  },
  majority: {
    description: "The leader and one follower. The client begins with the third member",
    size: 3,
    target: (leader, [follower, survivor]) => ({ victims: [leader, follower!], subject: survivor! }),
  },
  all: {
    description: "All three members",
    size: 3,
    target: (leader, followers) => ({ victims: [leader, ...followers], subject: leader }),
  },
  lone: {
    description: "A cluster's only member",
    size: 1,
    target: (leader) => ({ victims: [leader], subject: leader }),
  },
};

async function kill(members: Members, victims: readonly string[]): Promise<() => void> {
  await Promise.all(victims.map((name) => members.kill(name)));
  return () => victims.forEach((name) => members.launch(name));
}

async function cut({ hosts }: Members, victims: readonly string[]): Promise<() => void> {
  for (const name of victims) hosts.isolate(name);
  return () => victims.forEach((name) => hosts.reconnect(name));
}

/**
 * The clients for simulations with `recipes=1`. They take turns holding a lock, either at random or as scripted by a
 * step such as `ask.n1.1.A.lock`.
 */

import type { Random } from "@quorate/kernel";
import { RunError, type ServiceWorkload } from "@quorate/simulation";

import { ZooKeeperStore } from "../state/store.ts";
import { BUGS } from "./bugs.ts";
import { SETTLING_MS } from "./client.ts";
import type { Run } from "./history.ts";
import { COMMANDS, LockClient } from "./lock-client.ts";

export type Clients = Omit<ServiceWorkload<ZooKeeperStore, Uint8Array, Uint8Array>, "gateway"> & {
  readonly lockClients: readonly LockClient[];
};

/**
 * On average, a lock client gets a command only once in this many workload steps, so that it has time to finish its
 * requests.
 */
const COMMAND_ODDS = 10;

export function recipeClients(run: Run): Clients {
  const clients = Array.from({ length: run.settings["clients"]! }, (_, i) => new LockClient(run, i));
  /** The store with the latest zxid on any node. It is kept even if its node crashes. */
  let latest = new ZooKeeperStore();
  /** The clients that have not held the lock since the faults ended. */
  let unserved: Set<LockClient> | undefined;
  const holds = ({ lock, session }: LockClient): boolean => {
    return lock === "held" && latest.sessions.get(session.id) !== undefined;
  };
  for (const client of clients) {
    BUGS.find(({ name }) => name === run.bug)?.inClient?.(client);
    client.listeners.push(({ type }) => {
      if (type !== "acquired") return;
      run.served();
      unserved?.delete(client);
      const holders = clients.filter(holds).map(({ name }) => name);
      if (holders.length > 1) run.violated("lock", `${holders.join(" and ")} hold the lock`);
    });
  }
  return {
    lockClients: clients,
    machine: () => new ZooKeeperStore(),
    stepped({ machine }) {
      if (machine.zxid > latest.zxid) latest = machine;
    },
    operate(_op, random, _node, words) {
      if (words !== undefined) perform(clients, words);
      else if (unserved === undefined) act(clients[random.below(clients.length)]!, random);
      else for (const client of clients) settle(client);
    },
    missing() {
      const [client] = (unserved ??= new Set(clients));
      return client && `${client.name} has not held the lock`;
    },
  };
}

function perform(clients: readonly LockClient[], words: readonly string[]): void {
  const client = clients.find(({ name }) => name === words[0]);
  const command = COMMANDS.find((each) => each === words[1]);
  if (client === undefined || command === undefined || words.length > 2) {
    const known = `a client from A to ${clients.at(-1)!.name}, and one of ${COMMANDS.join(", ")}`;
    throw new RunError(`"${words.join(".")}" must be ${known}`);
  }
  client.perform(command);
}

function act(client: LockClient, random: Random): void {
  if (client.session.isPaused) {
    if (random.chance(1, 10 * COMMAND_ODDS)) client.perform("resume");
  } else if (random.chance(1, COMMAND_ODDS)) {
    const turn = client.lock === "unwanted" ? "lock" : "unlock";
    client.perform(random.chance(1, 20) ? "pause" : turn);
  }
}

function settle(client: LockClient): void {
  const { session, lock } = client;
  session.timeoutMs = Math.max(session.timeoutMs, SETTLING_MS);
  if (session.isPaused) client.perform("resume");
  else if (lock !== "wanted") client.perform(lock === "held" ? "unlock" : "lock");
}

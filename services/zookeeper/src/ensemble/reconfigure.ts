/**
 * Handles a client's `reconfig` request: validates it, writes `/zookeeper/config`, and waits until the leader has
 * changed the members.
 */

import type { RequestOptions } from "node:https";
import { setTimeout as pause } from "node:timers/promises";

import { type Group, HostError } from "@quorate/host";

import { type ConfiguredServer, hasWildcards, lineOf, serversIn } from "./configured-servers.ts";
import type { Reconfiguration } from "../gateway/connection.ts";
import { isAllowed } from "../state/acl-check.ts";
import { type Identity, Permission } from "../state/acl.ts";
import { encodeServerCommand } from "../state/commands.ts";
import { Code } from "../state/errors.ts";
import type { StoreResult } from "../state/results.ts";
import { CONFIG_NODE, type ZooKeeperStore } from "../state/store.ts";
import { addressesToLog, missingChanges } from "./member-changes.ts";
import { memberName } from "./member-names.ts";
import { isRunning } from "./election-port.ts";
import { serversAfter } from "./requested-servers.ts";

/** The server that has received the request. */
export interface LocalServer {
  readonly id: number;
  readonly group: Group<StoreResult>;
  readonly store: ZooKeeperStore;
  readonly tls: RequestOptions | undefined;
}

/**
 * How long a `reconfig` waits for the membership change. It allows for new participants to catch up, and for an
 * election.
 */
const CHANGE_MS = 10_000;
const POLL_MS = 20;

/**
 * Runs a `reconfig`. It checks the version first, then the request's text, the client's permissions and the quorum. If
 * it returns an error code, the members are unchanged.
 * @throws if the outcome is unknown, or the leader has not changed the members in time.
 */
export async function reconfigure(
  local: LocalServer,
  change: Reconfiguration,
  identities: readonly Identity[],
): Promise<Code> {
  const { group, store } = local;
  await group.read("linearizable");
  const { tree, configuration, configurationVersion: version } = store;
  if (change.version !== -1 && change.version !== version) return Code.badVersion;
  const servers = serversAfter(configuration, change);
  if (servers === undefined) return Code.badArguments;
  const acl = tree.aclAt(tree.find(CONFIG_NODE)!);
  if (!isAllowed(acl, Permission.write, { identities })) return Code.noAuth;
  const participants = servers.filter(({ isObserver }) => !isObserver);
  if (participants.length === 0) return Code.badArguments;
  const running = await runningOf(local, participants);
  if (running.length <= participants.length / 2) return Code.newConfigNoQuorum;
  const code = await writeServers(local, servers, version, running);
  return code === Code.badVersion && change.version === -1 ? Code.reconfigInProgress : code;
}

/**
 * Replaces the configuration if it still has this `version`, and then waits as {@link changed} does.
 * @throws in the same cases as {@link reconfigure}
 */
export async function writeServers(
  local: LocalServer,
  servers: readonly ConfiguredServer[],
  version: number,
  running: readonly number[],
): Promise<Code> {
  if (!(await logAddresses(local, servers))) return Code.reconfigInProgress;
  const config = servers.map(lineOf).join("\n");
  const { code } = await local.group.execute(encodeServerCommand({ type: "reconfigure", config, version }));
  if (code === Code.ok) await changed(local, running);
  return code;
}

/**
 * Returns the numbers of the servers that are running. Members answer a readiness check. A server that still waits to
 * be added cannot, so it is asked at its election port, unless its line has `0.0.0.0`, which would lead to this
 * machine.
 */
async function runningOf(
  { group, tls }: LocalServer,
  servers: readonly ConfiguredServer[],
): Promise<readonly number[]> {
  const members = group.members.map(({ node }) => node);
  const names = servers.flatMap(({ id }) => memberName(id, members) ?? []);
  const { absent } = await group.checkReadiness(names, Math.min(names.length, (servers.length >> 1) + 1), CHANGE_MS);
  const present = names.filter((name) => !absent.includes(name));
  const answers = servers.map(async (server) => {
    const runs =
      memberName(server.id, present) !== undefined || (!hasWildcards([server]) && (await isRunning(server, tls)));
    return runs ? [server.id] : [];
  });
  return (await Promise.all(answers)).flat();
}

/**
 * Before a founder moves, this records its current address in the replicated log, because the leader only updates
 * addresses that are in the log. Resolves to false if another membership change is in progress.
 */
async function logAddresses({ group, store }: LocalServer, servers: readonly ConfiguredServer[]): Promise<boolean> {
  const changes = addressesToLog(serversIn(store.configuration), servers, group.log.configuration);
  try {
    if (changes.length > 0) await group.reconfigure(changes);
    return true;
  } catch (error) {
    if (error instanceof HostError && error.data.code === "changeRefused") return false;
    throw error;
  }
}

/**
 * Waits until the membership change has gone far enough that the removed servers can safely be stopped. While time
 * remains, it also waits until the `running` participants have become voters.
 */
async function changed({ id: self, group, store }: LocalServer, running: readonly number[]): Promise<void> {
  const deadlineMs = performance.now() + CHANGE_MS;
  for (;;) {
    const { configuration, configurationIndex } = group.log;
    const missing = missingChanges(serversIn(store.configuration), configuration);
    const isCommitted = configurationIndex <= group.appliedIndex && configuration.outgoing.length === 0;
    // If this server is an observer that is being removed, do not wait for its own removal. It is safe to stop an
    // observer at any time, and with Zab it would never receive that change.
    const observers = configuration.learners.filter((node) => !configuration.promotable.includes(node));
    const own = memberName(self, observers);
    const isDone =
      isCommitted && missing.every((one) => one.type === "promote" || (one.type === "remove" && one.node === own));
    const vote = running.every((id) => memberName(id, configuration.voters) !== undefined);
    const isLate = performance.now() >= deadlineMs;
    if (isDone && (vote || isLate)) return;
    if (isLate) {
      const steps = missing.map((one) => `${one.type} ${"node" in one ? one.node : ""}`).join(", ");
      throw new Error(`after ${CHANGE_MS} ms these changes are missing: ${steps || "the commit"}`);
    }
    await pause(POLL_MS, undefined, { ref: false });
  }
}

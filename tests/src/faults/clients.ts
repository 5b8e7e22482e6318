/**
 * The stock clients of the table of faults. Each makes five calls a second, whether or not the earlier ones have ended,
 * so that both servers get the same number of calls.
 *
 * A client reports what it sees in lines of text: `succeeded MS` or `failed MS REASON` for a call that took so many
 * milliseconds, `lost session` and `lost leadership`. The programs in Go, Java and Python also print `ready`.
 */

import { generateKeyPairSync } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PatroniServer } from "@quorate/testkit/peers/patroni";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { ControlPlane } from "../etcd/kubernetes/control-plane.ts";
import { EtcdMembers, type Members, ZooKeeperMembers } from "./servers.ts";

export interface RunningClient {
  /** Returns all lines that the client has reported since its start. */
  lines(): readonly string[];
  stop(): Promise<void>;
}

export interface Client {
  /** How the table describes this client. */
  readonly description: string;
  readonly servers: typeof EtcdMembers | typeof ZooKeeperMembers;
  /** Whether the client uses one member at a time. It is then made to begin with the member that the cell is about. */
  readonly choosesOne: boolean;
  /** Resolves once the client is at work. `subject` is the member that the cell is about. */
  start(members: Members, subject: string): Promise<RunningClient>;
}

const START_MS = 180_000;
const CALL_EVERY_MS = 200;
const SESSION_MS = 30_000;

export type ClientName =
  | "go"
  | "go-patient"
  | "go-serializable"
  | "go-watchers"
  | "patroni"
  | "kubernetes"
  | "kazoo"
  | "curator";

export const CLIENTS: Readonly<Record<ClientName, Client>> = {
  go: go("etcd's Go client, with all members, deadlines of 10 s, a watch, and an election in a session of 15 s", "all"),
  "go-patient": go("The same with only one member, and deadlines of 60 s", "one", "-deadline=60s"),
  "go-serializable": go(
    "The same with only one member, and deadlines of 5 s. Only its serializable reads are counted",
    "one",
    "-deadline=5s",
    "-serializable",
  ),
  "go-watchers": go("The same as `go`, beside 50 clients that each hold a quiet watch", "all", "-watchers=50"),
  patroni: {
    description:
      "Patroni with its default timeouts. A call is a load balancer's check of `/primary`, and a demotion is a lost leadership",
    servers: EtcdMembers,
    choosesOne: true,
    start: startPatroni,
  },
  kubernetes: {
    description:
      "Kubernetes' API server, which creates ConfigMaps with a timeout of 10 s, and its scheduler, which exits if it loses its leadership",
    servers: EtcdMembers,
    choosesOne: false,
    start: startKubernetes,
  },
  kazoo: zookeeper("kazoo, with a session of 30 s and no retries", [
    "/usr/bin/python3",
    source("python/kazoo_load.py"),
  ]),
  curator: zookeeper("Curator, with a session of 30 s, three retries, and a leader latch", [
    "java",
    "-XX:TieredStopAtLevel=1",
    "-cp",
    "/usr/share/java/*",
    source("java/CuratorLoad.java"),
  ]),
};

function go(description: string, knows: "all" | "one", ...flags: readonly string[]): Client {
  const start: Client["start"] = (members, subject) => {
    const endpoints = (knows === "all" ? members.names : [subject]).map((name) => members.endpoint(name));
    return startProgram([peerFile("etcd-load", "load"), `-endpoints=${endpoints.join()}`, ...flags]);
  };
  return { description, servers: EtcdMembers, choosesOne: false, start };
}

function zookeeper(description: string, command: readonly string[]): Client {
  const start: Client["start"] = (members) => startProgram([...command, endpointsOf(members).join(), `${SESSION_MS}`]);
  return { description, servers: ZooKeeperMembers, choosesOne: true, start };
}

async function startProgram([file, ...args]: readonly string[]): Promise<RunningClient> {
  const program = new Program(file!, args);
  await program.prints(/^ready$/m, START_MS);
  return { lines: () => program.lines, stop: () => program.killed() };
}

async function startPatroni(members: Members): Promise<RunningClient> {
  const replica = new PatroniServer(members.host, 1, { etcd3: { hosts: endpointsOf(members).join() } }, {});
  const check = async (): Promise<number> => {
    const response = await fetch(`http://${members.host}:8001/primary`);
    await response.arrayBuffer();
    return response.status;
  };
  const hasLock = (): boolean => replica.log.includes("the leader with the lock");
  await until("Patroni is the primary", async () => hasLock() && (await check()) === 200, START_MS);
  const demotions = (): number => replica.log.match(/Demoting self/g)?.length ?? 0;
  return callSteadily(check, demotions, () => replica.remove());
}

async function startKubernetes(members: Members): Promise<RunningClient> {
  const plane = new ControlPlane(members.directory);
  const key = path.join(members.directory, "sa.key");
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  fs.writeFileSync(key, privateKey.export({ type: "pkcs1", format: "pem" }));
  const urls = endpointsOf(members).map((endpoint) => `http://${endpoint}`);
  await plane.startApiServer([`--etcd-servers=${urls.join()}`], key, START_MS);
  const scheduler = plane.startController("kube-scheduler", "--leader-elect=true");
  await scheduler.until("the scheduler leads", () => /acquired lease/i.test(scheduler.stderr), START_MS);
  let count = 0;
  const create = (): Promise<number> =>
    plane.request("POST", "/api/v1/namespaces/default/configmaps?timeout=10s", {
      metadata: { name: `map-${count++}` },
    });
  return callSteadily(
    create,
    () => Number(scheduler.isEnded),
    () => plane.stop(),
  );
}

/** Makes the calls of a program that serves HTTP. `call` resolves to the response's status. */
function callSteadily(
  call: () => Promise<number>,
  lostLeaderships: () => number,
  stop: () => Promise<void>,
): RunningClient {
  const lines: string[] = [];
  let reported = 0;
  const callOnce = async (): Promise<void> => {
    const began = performance.now();
    const status = await call().catch(String);
    const ms = Math.round(performance.now() - began);
    lines.push(status === 200 || status === 201 ? `succeeded ${ms}` : `failed ${ms} ${status}`);
  };
  const timer = setInterval(() => void callOnce(), CALL_EVERY_MS);
  return {
    lines: () => {
      for (const lost = lostLeaderships(); reported < lost; reported++) lines.push("lost leadership");
      return lines;
    },
    stop: () => {
      clearInterval(timer);
      return stop();
    },
  };
}

function endpointsOf(members: Members): readonly string[] {
  return members.names.map((name) => members.endpoint(name));
}

function source(file: string): string {
  return fileURLToPath(new URL(`../../${file}`, import.meta.url));
}

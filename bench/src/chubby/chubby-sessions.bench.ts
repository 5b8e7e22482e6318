/**
 * Measures what idle Chubby sessions cost, in CPU cores used by the master and by all nodes. Ten thousand clients keep
 * their sessions alive, first directly and then through a proxy (`quorate lock proxy`).
 *
 *     npm run bench -w bench -- chubby-sessions
 *
 * `QUORATE_BENCH_SESSIONS` is the number of sessions (10,000). The limit on open files must be higher than that.
 */

import { setMaxListeners } from "node:events";

import { COMMAND } from "@quorate/testkit/node-process";
import { Program } from "@quorate/testkit/programs";

import { cpuSeconds, startQuorate, HOST } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { beginSession, LockClient } from "./lock-client.ts";
import { lockPorts } from "./lock-systems.ts";

const SESSIONS = Number(process.env["QUORATE_BENCH_SESSIONS"] ?? 10_000);
const MEASURED_MS = 28_000;
/** Long enough for each client to send two KeepAlives before the measurement starts. */
const SETTLED_MS = 14_000;
const TOGETHER = 200;

/**
 * Begins a session and keeps it alive until the signal aborts. On a busy machine the master may change. This simple
 * client does not fail over, so it then loses its session.
 */
async function keep(port: number, signal: AbortSignal, onLost: () => void): Promise<void> {
  const client = await LockClient.open(port);
  const { status, body } = await client.ask("begin", {});
  if (status !== 200) throw new Error(`no session: ${JSON.stringify(body)}`);
  const { session, epoch } = body;
  const renew = async (): Promise<void> => {
    while (!signal.aborted) {
      const answer = await client.ask("keepAlive", { session, epoch, seen: 0 });
      if (answer.status !== 200) throw new Error(`a session was lost: ${JSON.stringify(answer.body)}`);
    }
  };
  signal.addEventListener("abort", () => client.close(), { once: true });
  renew().catch(onLost);
}

/** Measures how many CPU cores each group of processes uses while all sessions are kept alive. */
async function measure(port: number, groups: readonly (readonly number[])[]) {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  let sessions = SESSIONS;
  for (let begun = 0; begun < SESSIONS; begun += TOGETHER) {
    await Promise.all(Array.from({ length: TOGETHER }, () => keep(port, controller.signal, () => sessions--)));
  }
  await new Promise((resolve) => setTimeout(resolve, SETTLED_MS));
  const before = groups.map(cpuSeconds);
  await new Promise((resolve) => setTimeout(resolve, MEASURED_MS));
  const cores = groups.map((pids, i) => (cpuSeconds(pids) - before[i]!) / (MEASURED_MS / 1000));
  const kept = sessions;
  controller.abort();
  return { kept, cores };
}

/** Starts a `quorate lock proxy` process and waits until it prints its port. */
async function startProxy(endpoint: string) {
  const args = [COMMAND, "lock", "proxy", "--endpoints", endpoint, "--listen", `${HOST}:0`];
  const child = new Program(process.execPath, args);
  const [line] = await child.prints(/.+(?=\n)/);
  return { child, port: Number(line.split(":").at(-1)) };
}

const cluster = startQuorate({ services: "chubby" });
try {
  await cluster.ready;
  const ports = lockPorts(cluster);
  const { master, client } = await beginSession(ports);
  client.close();
  const port = ports[master]!;
  const nodes = [[cluster.pids()[master]!], cluster.pids()];
  const rows: Row[] = [];
  const add = (clients: string, { kept, cores: used }: Awaited<ReturnType<typeof measure>>): void => {
    const [own, all, proxy] = used;
    const cores = { master: own!.toFixed(3), "all nodes": all!.toFixed(3) };
    rows.push({ clients, sessions: kept, ...cores, proxy: proxy?.toFixed(3) ?? "" });
  };
  add("direct", await measure(port, nodes));
  const proxy = await startProxy(`${HOST}:${port}`);
  try {
    add("through a proxy", await measure(proxy.port, [...nodes, [proxy.child.pid]]));
  } finally {
    proxy.child.kill();
  }
  report("cores used by idle sessions", rows);
} finally {
  await cluster.stop();
}

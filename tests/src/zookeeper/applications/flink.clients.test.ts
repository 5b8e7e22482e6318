import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import * as zk from "@quorate/zookeeper/client";

import { type Application, JAVA, LONG_MS, withApplication } from "./application.ts";

/** The REST port of each job manager; its port for other processes is 1000 lower. */
const MANAGERS = [8081, 8082];
const SOURCE_PORT = 9000;
const JOB = fileURLToPath(new URL("../../../java/FlinkJob.java", import.meta.url));

interface Checkpoints {
  readonly completed: { readonly id: number } | null;
  readonly restored: { readonly id: number } | null;
}

function launch(application: Application, name: string, main: string, port: number): void {
  const { host, ensemble, directory } = application;
  const config = {
    "high-availability.type": "zookeeper",
    "high-availability.zookeeper.quorum": ensemble.servers,
    "high-availability.storageDir": `file://${directory}/storage`,
    "high-availability.jobmanager.port": port - 1000,
    "io.tmp.dirs": application.dataDir(name),
    "web.tmpdir": application.dataDir(name),
    "rest.port": port,
    "pekko.ask.timeout": `${LONG_MS} ms`,
    "pekko.lookup.timeout": `${LONG_MS} ms`,
    "taskmanager.cpu.cores": 1,
    "taskmanager.memory.task.heap.size": "128m",
    "taskmanager.memory.managed.size": "0",
    "taskmanager.memory.network.min": "64m",
    "taskmanager.memory.network.max": "64m",
    "taskmanager.memory.task.off-heap.size": "0",
    "taskmanager.memory.framework.heap.size": "128m",
    "taskmanager.memory.framework.off-heap.size": "128m",
    "taskmanager.memory.jvm-metaspace.size": "256m",
    "taskmanager.memory.jvm-overhead.min": "192m",
    "taskmanager.memory.jvm-overhead.max": "192m",
    "taskmanager.host": host,
    "taskmanager.bind-host": host,
    "jobmanager.rpc.address": host,
    "jobmanager.bind-host": host,
    "rest.address": host,
    "rest.bind-address": host,
  };
  application.write(name, "config.yaml", JSON.stringify(config));
  const flags = ["--configDir", application.dataDir(name)];
  application.launch(name, [
    ...JAVA,
    // Set Pekko's timeout directly, because Flink's `pekko.startup-timeout` option leaves it at 10 s.
    `-Dpekko.remote.classic.startup-timeout=${LONG_MS}ms`,
    "-cp",
    peerFile("flink", "jars/*"),
    `org.apache.flink.runtime.${main}`,
    ...flags,
  ]);
}

/** Submits the Flink job, and resolves to its id. */
async function submit(application: Application): Promise<string> {
  const [port] = MANAGERS;
  const hasSlot = async () => JSON.parse(await application.http(port!, "/overview")).taskmanagers > 0;
  await until("the task manager has registered", hasSlot, LONG_MS);
  const [java, ...flags] = JAVA;
  const job = [JOB, application.host, `${port}`, `${SOURCE_PORT}`];
  const { stdout, stderr } = await run(java, [...flags, "-cp", peerFile("flink", "jars/*"), ...job], "", LONG_MS);
  return /^job (\w+)/m.exec(stdout)?.[1] ?? assert.fail(stderr);
}

/** The REST port of the job manager that leads, according to ZooKeeper. */
async function activeManager({ ensemble }: Application): Promise<number> {
  const times = { sessionMs: 10_000, timeoutMs: 10_000, lastZxid: 0 };
  const options = { ...times, onEvent: () => {}, onClose: () => {} };
  const { connection } = await zk.ClientConnection.open(ensemble.servers.split(",")[0]!, options);
  const { body } = await connection.request(zk.read("getData", "/flink/default/leader/dispatcher/connection_info"));
  await connection.endSession();
  const { data = "" } = zk.readNode(body);
  return MANAGERS.find((port) => data.includes(`:${port - 1000}/`)) ?? assert.fail(data);
}

test("a Flink job continues its checkpoints while the servers are killed in turn, and the standby restores the last one", () => {
  installPeer("flink");
  return withApplication(async (application) => {
    const source = net.createServer((socket) => socket.on("error", () => {}).unref()).unref();
    await once(source.listen(SOURCE_PORT, application.host), "listening");
    for (const port of MANAGERS) {
      launch(application, `${port}`, "entrypoint.StandaloneSessionClusterEntrypoint", port);
    }
    launch(application, "tasks", "taskexecutor.TaskManagerRunner", 8083);
    const job = await submit(application);

    let last = 0;
    /** Waits for two more checkpoints. One is not enough, because it may have begun before this call. */
    const continues = async (port: number): Promise<Checkpoints> => {
      const next = async (): Promise<Checkpoints | undefined> => {
        const page = await application.http(port, `/jobs/${job}/checkpoints`);
        const { latest } = JSON.parse(page) as { readonly latest: Checkpoints };
        if ((latest.completed?.id ?? 0) <= last) return undefined;
        last = latest.completed!.id;
        return latest;
      };
      await until("a checkpoint is complete", next, LONG_MS);
      return until("another checkpoint is complete", next, LONG_MS);
    };
    await continues(MANAGERS[0]!);
    await application.killInTurn(() => continues(MANAGERS[0]!));

    const [killed, before] = [await activeManager(application), last];
    await application.kill(`${killed}`);
    const { restored } = await continues(MANAGERS.find((port) => port !== killed)!);
    assert.ok(restored !== null && restored.id >= before, `checkpoint ${before} or later is restored`);
    source.close();
  });
});

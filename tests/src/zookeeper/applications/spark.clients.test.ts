import { test } from "node:test";

import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { until } from "@quorate/testkit/wait";

import { type Application, JAVA, LONG_MS, withApplication } from "./application.ts";

/** The port of each master; its web port is 1000 higher. */
const MASTERS = [7077, 7078];

interface Status {
  readonly status: string;
  readonly workers: readonly { readonly state: string }[];
}

function launch(application: Application, name: string, main: string, flags: readonly string[]): void {
  const properties = [
    "deploy.recoveryMode=ZOOKEEPER",
    `deploy.zookeeper.url=${application.ensemble.servers}`,
    "master.rest.enabled=false",
  ].map((property) => `-Dspark.${property}`);
  const { host, directory } = application;
  const variables = ["env", `SPARK_LOCAL_IP=${host}`, `SPARK_HOME=${directory}`];
  const java = [...variables, ...JAVA, "-cp", peerFile("spark", "jars/*"), ...properties];
  application.launch(name, [...java, `org.apache.spark.deploy.${main}`, "--host", host, ...flags]);
}

function launchMaster(application: Application, port: number): void {
  launch(application, `${port}`, "master.Master", ["-p", `${port}`, "--webui-port", `${port + 1000}`]);
}

/**
 * Waits until one master is active and has the worker, and the other is on standby. Resolves to the active master's
 * port.
 */
function activeMaster(application: Application): Promise<number> {
  const attempt = async (): Promise<number | undefined> => {
    // Restart any master that has exited. An active Spark master exits when it loses its connection, with Apache
    // ZooKeeper too.
    for (const port of MASTERS) {
      if (application.process(`${port}`).isEnded) launchMaster(application, port);
    }
    const pages = await Promise.all(MASTERS.map((port) => application.http(port + 1000, "/json/")));
    const states = pages.map((page) => {
      const { status, workers } = JSON.parse(page) as Status;
      return [status, ...workers.map(({ state }) => state)].join(" ");
    });
    return states.includes("STANDBY") ? MASTERS[states.indexOf("ALIVE ALIVE")] : undefined;
  };
  return until("one master is active and has the worker", attempt, LONG_MS);
}

test("Spark keeps its worker while the servers are killed in turn, and the standby replaces a killed master", () => {
  installPeer("spark");
  return withApplication(async (application) => {
    for (const port of MASTERS) launchMaster(application, port);
    const url = `spark://${MASTERS.map((port) => `${application.host}:${port}`).join(",")}`;
    launch(application, "worker", "worker.Worker", ["-d", application.dataDir("worker"), url]);
    await activeMaster(application);

    await application.killInTurn(() => activeMaster(application));

    const killed = await activeMaster(application);
    await application.kill(`${killed}`);
    const isReplaced = async () => (await activeMaster(application)) !== killed;
    await until("the standby is active", isReplaced, LONG_MS);
  });
});

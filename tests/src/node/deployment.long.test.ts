/**
 * Tests the files in `deploy/`. The clusters that they start must serve, and a member that has lost its volume must
 * rejoin.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Etcd3 } from "etcd3";
import { parse, parseAllDocuments } from "yaml";

import { connect } from "../etcd/client.ts";
import { type Contained, Deployment, readDeployment } from "./deployment.ts";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

/** The last stage of the Dockerfile. */
const IMAGE = snapshotOf(readDeployment("Dockerfile"));

interface Image {
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  readonly healthCheck: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly volume: string;
}

function snapshotOf(file: string): Image {
  const text = file
    .replaceAll("\\\n", "")
    .split(/^FROM /m)
    .at(-1)!;
  const argumentsOf = (instruction: string): readonly string[] => {
    const [, list] = new RegExp(`^${instruction} .*?(\\[.*\\])$`, "m").exec(text) ?? [];
    return JSON.parse(list ?? assert.fail(instruction)) as readonly string[];
  };
  const variables = text.matchAll(/^ENV (\w+)=(\S+)$/gm);
  return {
    entrypoint: argumentsOf("ENTRYPOINT"),
    command: argumentsOf("CMD"),
    healthCheck: argumentsOf("HEALTHCHECK"),
    environment: Object.fromEntries(Array.from(variables, ([, name, value]) => [name, value])),
    volume: /^VOLUME (\S+)$/m.exec(text)?.[1] ?? assert.fail("no volume"),
  };
}

/** Writes a key, and retries while a leader is being elected. */
function write(endpoint: string, key: string): Promise<boolean> {
  return withClient(endpoint, `${key} is written`, async (client) => {
    await client.put(key).value("1");
    return true;
  });
}

function hasKey(endpoint: string, key: string): Promise<boolean> {
  return withClient(endpoint, `${key} is there`, (client) => client.get(key).exists());
}

async function withClient(
  endpoint: string,
  what: string,
  attempt: (client: Etcd3) => Promise<boolean>,
): Promise<boolean> {
  const client = connect(endpoint);
  try {
    return await until(what, () => attempt(client));
  } finally {
    client.close();
  }
}

/**
 * Kills a member and deletes its volume. Checks that the member rejoins under the same name, gets the data back and
 * votes again.
 */
async function losesVolume(
  deployment: Deployment,
  [lost, ...others]: readonly string[],
  isReady: (name: string) => Promise<boolean>,
): Promise<void> {
  const endpoint = (name: string): string => `${deployment.host(name)}:7502`;
  await write(endpoint(others[0]!), "kept");
  await deployment.kill(lost!);
  deployment.loseVolume(lost!);
  deployment.start(lost!);
  await deployment.ready(lost!, () => isReady(lost!));
  // A member serves as soon as it has caught up, which is shortly before the leader gives it its vote back.
  const http = `${deployment.host(lost!)}:7500`;
  await until(`${lost} votes`, async () => (await rolesAt(http))[lost!]?.etcd === "voter");
  // So far, only the leader is known to count the recovered member as a voter. Make a write and wait for it: a member
  // that has this write also has the earlier log entry with the promotion.
  await write(endpoint(lost!), "promoted");
  await hasKey(endpoint(others[1]!), "promoted");
  // Kill another member. A majority now exists only if the recovered member votes.
  await deployment.kill(others[0]!);
  await write(endpoint(lost!), "written");
  await hasKey(endpoint(lost!), "kept");
  const voter = { etcd: "voter" };
  const roles = await rolesAt(http);
  assert.deepEqual(roles, { [others[0]!]: voter, [others[1]!]: voter, [lost!]: voter });
}

/** A member's role in each group. */
interface Roles {
  readonly etcd?: string;
}

/** The roles that `quorate members` shows, by the name of the member. */
async function rolesAt(http: string): Promise<Readonly<Record<string, Roles>>> {
  const { stdout } = await quorate("members", "--endpoints", http, "--json");
  const { members } = JSON.parse(stdout) as {
    readonly members: readonly { readonly name: string; readonly groups: Roles }[];
  };
  return Object.fromEntries(members.map(({ name, groups }) => [name, groups]));
}

interface ComposeFile {
  readonly services: Readonly<
    Record<string, { readonly environment: Readonly<Record<string, string>> }>
  >;
}

test("the members of the Compose file serve, and one returns after the loss of its volume", async () => {
  const { services } = parse(readDeployment("compose.yaml"), { merge: true }) as ComposeFile;
  const contained = Object.entries(services).map(([name, { environment }]): [string, Contained] => [
    name,
    {
      command: [...IMAGE.entrypoint, ...IMAGE.command],
      environment: { ...IMAGE.environment, ...environment },
      hostName: name,
      mount: IMAGE.volume,
    },
  ]);
  const deployment = new Deployment(new Map(contained));
  const isReady = async (name: string): Promise<boolean> => {
    return (await deployment.run(name, IMAGE.healthCheck)).status === 0;
  };
  try {
    for (const [name] of contained) deployment.start(name);
    for (const [name] of contained) await deployment.ready(name, () => isReady(name));
    await losesVolume(deployment, ["n2", "n1", "n3"], isReady);
  } finally {
    await deployment.stop();
  }
});

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

interface StatefulSet {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly replicas: number;
    readonly serviceName: string;
    readonly template: { readonly spec: { readonly containers: readonly [Container] } };
  };
}

interface Container {
  readonly args: readonly string[];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
  }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly volumeMounts: readonly [{ readonly mountPath: string }];
}

/** The containers of a StatefulSet, by the names of their pods. */
function podsOf({ metadata, spec }: StatefulSet): readonly (readonly [string, Contained])[] {
  const [{ args, env, volumeMounts }] = spec.template.spec.containers;
  return Array.from({ length: spec.replicas }, (_, ordinal) => {
    const pod = `${metadata.name}-${ordinal}`;
    const fields: Readonly<Record<string, string>> = { "metadata.name": pod };
    const variables = env.map(({ name, value, valueFrom }) => {
      return [name, value ?? fields[valueFrom?.fieldRef.fieldPath ?? ""] ?? assert.fail(name)];
    });
    return [
      pod,
      {
        command: [...IMAGE.entrypoint, ...args],
        environment: { ...IMAGE.environment, ...Object.fromEntries(variables) },
        hostName: `${pod}.${spec.serviceName}`,
        mount: volumeMounts[0].mountPath,
      },
    ];
  });
}

test("the pods of the Kubernetes manifests become ready, also after the loss of a volume", async () => {
  const documents = parseAllDocuments(readDeployment("kubernetes.yaml"));
  const manifests = documents.map((document) => document.toJS() as StatefulSet);
  const set = manifests.find(({ kind }) => kind === "StatefulSet") ?? assert.fail("no StatefulSet");
  const [container] = set.spec.template.spec.containers;
  const pods = podsOf(set);
  const deployment = new Deployment(new Map(pods));
  const passes = async (pod: string, { httpGet }: Probe): Promise<boolean> => {
    const port = container.ports.find(({ name }) => name === httpGet.port)?.containerPort;
    return (await fetch(`http://${deployment.host(pod)}:${port}${httpGet.path}`)).ok;
  };
  const isReady = async (pod: string): Promise<boolean> => {
    const { startupProbe, livenessProbe, readinessProbe } = container;
    if (!(await passes(pod, startupProbe))) return false;
    assert.ok(await passes(pod, livenessProbe), "a node that has started is alive");
    return passes(pod, readinessProbe);
  };
  try {
    for (const [pod] of pods) deployment.start(pod);
    for (const [pod] of pods) await deployment.ready(pod, () => isReady(pod));
    await losesVolume(deployment, ["quorate-1", "quorate-0", "quorate-2"], isReady);
  } finally {
    await deployment.stop();
  }
});

test("the members of the unit file serve, reload their settings, and stop without an error", async () => {
  const unit = readDeployment("quorate.service");
  const setting = (name: string): readonly string[] => {
    const [, value] = new RegExp(`^${name}=(.*)$`, "m").exec(unit) ?? [];
    return value?.split(" ") ?? assert.fail(name);
  };
  const command = setting("ExecStart");
  assert.deepEqual(setting("ExecReload"), ["/bin/kill", "-HUP", "$MAINPID"]);
  const example = readDeployment("node.json");
  const { cluster } = JSON.parse(example) as { readonly cluster: string };
  const members = Array.from(
    cluster.matchAll(/(\w+)=([\d.]+):/g),
    ([, name = "", hostName = ""]) => {
      const text = example
        .replace(/"name": "\w+"/, `"name": "${name}"`)
        // Use 0.0.0.0 as the host, which the test harness replaces with the member's own address.
        .replace(/"host": "[\d.]+"/, '"host": "0.0.0.0"');
      const file = { path: command[command.indexOf("--config") + 1]!, text };
      const mount = command[command.indexOf("--data-dir") + 1]!;
      return [name, { command, environment: {}, hostName, mount, file }] as const;
    },
  );
  const deployment = new Deployment(new Map(members));
  const health = async (name: string): Promise<boolean> => {
    return (await fetch(`http://${deployment.host(name)}:7500/health`)).ok;
  };
  try {
    for (const [name] of members) deployment.start(name);
    for (const [name] of members) await deployment.ready(name, () => health(name));
    await write(`${deployment.host("n1")}:2379`, "kept");
    const member = deployment.process("n2");
    member.signal("SIGHUP");
    await until("the settings were read", () => member.stderr.includes("were reloaded"));
    member.signal("SIGTERM");
    assert.equal(await member.ended(), 0);
    await deployment.ready("n2", () => health("n2"));
    await hasKey(`${deployment.host("n2")}:2379`, "kept");
  } finally {
    await deployment.stop();
  }
});

/**
 * Tests the files in `deploy/`. The clusters that they start must serve, and a member that has lost its volume must
 * rejoin.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Etcd3 } from "etcd3";
import { parse } from "yaml";

import { IMAGE } from "../deploy/image.ts";
import { connect } from "../etcd/client.ts";
import { type Contained, Deployment, readDeployment } from "./deployment.ts";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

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
    Record<
      string,
      {
        readonly image: string;
        readonly build?: object;
        readonly pull_policy?: string;
        readonly entrypoint?: readonly string[];
        readonly command: readonly string[];
        readonly environment: Readonly<Record<string, string>>;
      }
    >
  >;
}

test("the Compose file builds its image once, and never pulls it", () => {
  const { services } = parse(readDeployment("compose.yaml"), { merge: true }) as ComposeFile;
  const all = Object.values(services);
  assert.equal(all.filter(({ build }) => build !== undefined).length, 1);
  for (const { image, pull_policy } of all) assert.deepEqual([image, pull_policy], ["quorate", "never"]);
});

test("the members of the Compose file serve, and one returns after the loss of its volume", async () => {
  const { services } = parse(readDeployment("compose.yaml"), { merge: true }) as ComposeFile;
  const contained = Object.entries(services).map(
    ([name, { entrypoint = IMAGE.entrypoint, command, environment }]): [string, Contained] => [
      name,
      {
        command: [...entrypoint, ...command],
        environment: { ...IMAGE.environment, ...environment },
        hostName: name,
        mount: IMAGE.volume,
      },
    ],
  );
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
  const members = Array.from(cluster.matchAll(/(\w+)=([\d.]+):/g), ([, name = "", hostName = ""]) => {
    const text = example
      .replace(/"name": "\w+"/, `"name": "${name}"`)
      // Use 0.0.0.0 as the host, which the test harness replaces with the member's own address.
      .replace(/"host": "[\d.]+"/, '"host": "0.0.0.0"');
    const file = { path: command[command.indexOf("--config") + 1]!, text };
    const mount = command[command.indexOf("--data-dir") + 1]!;
    return [name, { command, environment: {}, hostName, mount, file }] as const;
  });
  const deployment = new Deployment(new Map(members));
  const health = async (name: string): Promise<boolean> => {
    return (await fetch(`http://${deployment.host(name)}:7500/health`)).ok;
  };
  try {
    for (const [name] of members) deployment.start(name);
    assert.equal((await deployment.run("n1", ["quorate", "init", "--data-dir", members[0]![1].mount])).status, 0);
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

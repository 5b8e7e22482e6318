/** `etcd` and `quorate etcd` start with the same settings, and admit the same clients. */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { Authority } from "@quorate/testkit/authority";
import { COMMAND } from "@quorate/testkit/node-process";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { etcdProgram } from "@quorate/testkit/peers/installed";
import { Program, type Variables } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

const PROGRAMS = { etcd: [etcdProgram("etcd")], "quorate etcd": [process.execPath, COMMAND, "etcd"] } as const;

type Settings = Readonly<Record<string, string>>;

/** One of the ways in which etcd accepts its settings. `write` stores a text in a file and returns the path. */
type Way = (
  member: Settings,
  tls: Settings,
  write: (text: string) => string,
) => { readonly args?: readonly string[]; readonly variables?: Variables };

const WAYS: Readonly<Record<string, Way>> = {
  "flags with a trusted authority alone": (member, tls) => ({
    args: Object.entries({ ...member, ...tls }).map(([name, value]) => `--${name}=${value}`),
  }),
  "variables with True": (member, tls) => {
    const settings = Object.entries({ ...member, ...tls, "client-cert-auth": "True" });
    const named = settings.map(([name, value]) => {
      return [`ETCD_${name.replaceAll("-", "_").toUpperCase()}`, value] as const;
    });
    return { variables: Object.fromEntries(named) };
  },
  "a file in JSON": (member, tls, write) => {
    const section = { ...tls, "client-cert-auth": true };
    const file = write(JSON.stringify({ ...member, "client-transport-security": section }));
    return { args: ["--config-file", file] };
  },
};

async function checkAdmission(t: TestContext, command: readonly string[], way: Way): Promise<void> {
  const host = ownAddress();
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-etcd-"));
  let files = 0;
  const write = (text: string): string => {
    const file = path.join(directory, `file-${files++}`);
    fs.writeFileSync(file, text, { mode: 0o600 });
    return file;
  };
  const authority = new Authority("etcd-ca");
  const identity = authority.issue({ names: [host] });
  const [ca, cert, key] = [write(authority.pem), write(identity.cert), write(identity.key)];
  const [client, peer] = [`https://${host}:2379`, `http://${host}:2380`];
  const settings = {
    name: "a",
    "data-dir": path.join(directory, "data"),
    "listen-client-urls": client,
    "advertise-client-urls": client,
    "listen-peer-urls": peer,
    "initial-advertise-peer-urls": peer,
    "initial-cluster": `a=${peer}`,
    "auto-compaction-mode": "periodic",
    "auto-compaction-retention": "1h30m0s",
  };
  const tls = { "cert-file": cert, "key-file": key, "trusted-ca-file": ca };
  const { args = [], variables } = way(settings, tls, write);
  const member = new Program(command[0]!, [...command.slice(1), ...args], variables);
  t.after(async () => {
    member.kill();
    await member.ended();
    fs.rmSync(directory, { recursive: true });
  });
  const anonymous = new Etcdctl(client).with(["--cacert", ca, "--command-timeout=1s"]);
  const known = anonymous.with(["--cert", cert, "--key", key]);
  await until("a client with a certificate writes", async () => {
    assert.ok(!member.isEnded, member.stderr);
    return (await known.try(["put", "key", "secret"])).status === 0;
  });
  const { status, stdout } = await anonymous.try(["get", "key"]);
  assert.deepEqual([status === 0, stdout], [false, ""]);
}

for (const [description, way] of Object.entries(WAYS)) {
  for (const [program, command] of Object.entries(PROGRAMS)) {
    test(`${program} requires certificates of clients: ${description}`, (t) => checkAdmission(t, command, way));
  }
}

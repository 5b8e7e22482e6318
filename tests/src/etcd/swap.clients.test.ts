/**
 * Three members with TLS and users move from etcd to Quorate and back, by the commands in
 * docs/guides/etcd-migration.md.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { Authority } from "@quorate/testkit/authority";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { COMMAND, quorate } from "@quorate/testkit/node-process";
import { addUsers, Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { etcdProgram } from "@quorate/testkit/peers/installed";
import { Program, type Ran, run, type Variables } from "@quorate/testkit/programs";

import { ROOT } from "../package/installed-package.ts";

/**
 * A longer dial timeout for etcdctl. Its login must finish within that timeout, and the default is too short for a busy
 * machine.
 */
const LOGIN = "20s";
const NAMES = ["infra0", "infra1", "infra2"];
const [TRY, SAVE, RESTORE] = Array.from(
  fs.readFileSync(path.join(ROOT, "docs/guides/etcd-migration.md"), "utf8").matchAll(/^ {3}```sh\n(.*?)```/gms),
  ([, commands]) => commands!,
);

/**
 * The simulated machines, each with its member's environment variables. They all share one certificate, as in many
 * installations.
 */
class Machines {
  readonly etcdctl: Etcdctl;
  private readonly t: TestContext;
  private readonly host = ownAddress();
  private readonly directory: string;
  private members: readonly Program[] = [];

  constructor(t: TestContext) {
    this.t = t;
    this.directory = temporaryDirectory(t);
    const files = new Authority("etcd-ca").credentials(this.host, "127.0.0.1");
    for (const [name, text] of Object.entries(files)) fs.writeFileSync(this.file(name), text);
    const tls = [`--cacert=${this.file("ca")}`, `--cert=${this.file("cert")}`, `--key=${this.file("key")}`];
    this.etcdctl = new Etcdctl(...NAMES.map((name) => this.url(name, 2379))).with([...tls, `--dial-timeout=${LOGIN}`]);
  }

  /** Runs commands of the guide on a machine. */
  shell(name: string, commands: string = ""): Promise<Ran> {
    const programs = `quorate() { "${process.execPath}" "${COMMAND}" "$@"; }`;
    const variables = {
      ...this.variablesOf(name),
      PATH: `${path.dirname(etcdProgram("etcd"))}:${process.env["PATH"]}`,
      TMPDIR: this.directory,
      ETCDCTL_ENDPOINTS: this.url(name, 2379),
      ETCDCTL_CACERT: this.file("ca"),
      ETCDCTL_CERT: this.file("cert"),
      ETCDCTL_KEY: this.file("key"),
      ETCDCTL_USER: "root:secret",
      ETCDCTL_DIAL_TIMEOUT: LOGIN,
      ETCDCTL_COMMAND_TIMEOUT: LOGIN,
    };
    return new Program("bash", ["-ec", `${programs}\n${commands}`], variables, { cwd: this.directory }).complete();
  }

  async start(program: string, ...args: readonly string[]): Promise<void> {
    this.members = NAMES.map((name) => new Program(program, args, this.variablesOf(name)));
    for (const member of this.members) atEnd(this.t, () => member.killed());
    for (const member of this.members) {
      await member.until("it is ready", () => member.stderr.includes("ready to serve client requests"));
    }
  }

  /** Moves the cluster to another server program, by following steps 2 to 5 of docs/guides/etcd-migration.md. */
  async moveTo(program: string, ...args: readonly string[]): Promise<void> {
    const hashOf = ({ status, stdout, stderr }: Ran): string => {
      assert.equal(status, 0, stderr);
      return /, (\d+)/.exec(stdout)![1]!;
    };
    const hash = hashOf(await this.shell("infra0", SAVE));
    await Promise.all(this.members.map((member) => member.terminate()));
    for (const name of NAMES) {
      const { status, stderr } = await this.shell(name, RESTORE);
      assert.equal(status, 0, stderr);
    }
    await this.start(program, ...args);
    assert.equal(hashOf(await this.shell("infra2", "etcdctl endpoint hashkv")), hash);
  }

  /** What a user and an operator see, without ids. */
  async look(): Promise<readonly string[]> {
    const ann = this.etcdctl.with(["--user=ann:pw"]);
    const root = this.etcdctl.with(["--user=root:secret"]);
    assert.match((await ann.try(["get", "other"])).stderr, /permission denied/);
    const members = (await root.do(["member", "list"])).replaceAll(/^\w+/gm, "").split("\n");
    return [await ann.do(["get", "ann/", "--prefix"]), await root.do(["lease", "list"]), ...members.toSorted()];
  }

  private variablesOf(name: string): Variables {
    const [client, peer] = [this.url(name, 2379), this.url(name, 2380)];
    const tls = ["ETCD", "ETCD_PEER"].flatMap((prefix) => [
      [`${prefix}_CERT_FILE`, this.file("cert")],
      [`${prefix}_KEY_FILE`, this.file("key")],
      [`${prefix}_TRUSTED_CA_FILE`, this.file("ca")],
      [`${prefix}_CLIENT_CERT_AUTH`, "true"],
    ]);
    return {
      ...(Object.fromEntries(tls) as Variables),
      ETCD_NAME: name,
      ETCD_DATA_DIR: this.file(name),
      ETCD_LISTEN_CLIENT_URLS: client,
      ETCD_ADVERTISE_CLIENT_URLS: client,
      ETCD_LISTEN_PEER_URLS: peer,
      ETCD_INITIAL_ADVERTISE_PEER_URLS: peer,
      ETCD_INITIAL_CLUSTER: NAMES.map((each) => `${each}=${this.url(each, 2380)}`).join(),
      ETCD_SNAPSHOT_COUNT: "10000",
      ETCD_BCRYPT_COST: "4",
    };
  }

  private url(name: string, port: number): string {
    return `https://${this.host}:${port + 2 * NAMES.indexOf(name)}`;
  }

  private file(name: string): string {
    return path.join(this.directory, name);
  }
}

test("a migration from etcd to Quorate and back needs no change to the configuration or the clients", async (t) => {
  const machines = new Machines(t);
  const { etcdctl } = machines;
  await machines.start(etcdProgram("etcd"));
  const [, lease = ""] = (await etcdctl.do(["lease", "grant", "3600"])).split(" ");
  await etcdctl.do(["put", "ann/session", "open", `--lease=${lease}`]);
  await etcdctl.do(["put", "ann/large"], "x".repeat(200_000));
  await addUsers(etcdctl);
  const before = await machines.look();
  const { stderr } = await machines.shell("infra1", TRY);
  assert.match(stderr, /--snapshot-count has no effect.*the port is in use\n$/s);

  await machines.moveTo(process.execPath, COMMAND, "etcd");
  assert.deepEqual(await machines.look(), before);
  await etcdctl.with(["--user=ann:pw"]).do(["put", "ann/written", "in Quorate"]);
  const after = await machines.look();

  await machines.moveTo(etcdProgram("etcd"));
  assert.deepEqual(await machines.look(), after);
  await etcdctl.with(["--user=ann:pw"]).do(["put", "ann/written", "in etcd"]);
});

test("the help of quorate etcd has every flag in the help of etcd", async () => {
  const flagsIn = ({ stdout, stderr }: Ran): readonly string[] => {
    return Array.from((stdout + stderr).matchAll(/ --(?:experimental-)?([a-z][\w-]+)/g), ([, name]) => name!);
  };
  const ours = new Set([...flagsIn(await quorate("etcd", "--help")), "help", "version"]);
  const theirs = flagsIn(await run(etcdProgram("etcd"), ["--help"]));
  assert.ok(theirs.length > 100);
  const onlyIn34 = ["debug", "log-package-levels"];
  assert.deepEqual(
    [...theirs, ...onlyIn34].filter((name) => !ours.has(name)),
    [],
  );
});

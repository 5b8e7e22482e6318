/**
 * Tests every etcd setting as a flag, as an environment variable and in a file. Tests of running members are in
 * `listeners.long.test.ts`.
 */

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { inspect } from "node:util";

import { FLAGS, readEtcdOptions, translate } from "@quorate/etcd/compat";
import { hasNodeData } from "@quorate/server";
import { Authority } from "@quorate/testkit/authority";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { certificatesOf } from "./certificates.ts";
import { memberSettings } from "./member-settings.ts";
import { membershipOf } from "./membership.ts";

type Given = Readonly<Record<string, string>>;

const CLIENT_TLS = { "listen-client-urls": "https://127.0.0.1:1", "cert-file": "a.pem", "key-file": "a.key" };
const PEER_TLS = { "listen-peer-urls": "https://127.0.0.1:2", "peer-cert-file": "a.pem", "peer-key-file": "a.key" };
const CLIENT_CA = { ...CLIENT_TLS, "trusted-ca-file": "ca.pem" };
const PEER_CA = {
  ...PEER_TLS,
  "peer-trusted-ca-file": "ca.pem",
  "experimental-peer-skip-client-san-verification": "true",
};

/** For each supported flag: an example value, and the other settings that it needs in order to have an effect. */
const EXAMPLES: Readonly<Record<string, readonly [string, Given?]>> = {
  "advertise-client-urls": ["http://a.example:1"],
  "auth-token": ["jwt,sign-method=ES256,priv-key=a.key"],
  "auth-token-ttl": ["7"],
  "auto-compaction-mode": ["revision", { "auto-compaction-retention": "5" }],
  "auto-compaction-retention": ["5m"],
  "auto-tls": ["true", { "listen-client-urls": "https://127.0.0.1:1" }],
  "bcrypt-cost": ["5"],
  "cert-file": ["a.pem", { ...CLIENT_TLS, "cert-file": "" }],
  "cipher-suites": ["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", PEER_TLS],
  "client-cert-allowed-cn": ["a", CLIENT_CA],
  "client-cert-allowed-hostname": ["a", CLIENT_CA],
  "client-crl-file": ["revoked.der", CLIENT_CA],
  cors: ["https://a.example"],
  "data-dir": ["elsewhere"],
  debug: ["true"],
  "election-timeout": ["2000"],
  "enable-grpc-gateway": ["false"],
  "grpc-keepalive-interval": ["1m"],
  "grpc-keepalive-min-time": ["1s"],
  "grpc-keepalive-timeout": ["1s"],
  "enable-log-rotation": ["true", { "log-outputs": "a.log" }],
  "heartbeat-interval": ["20"],
  "host-whitelist": ["a.example"],
  "initial-advertise-peer-urls": ["http://a.example:3"],
  "initial-cluster": ["default=http://a:1,b=http://b:1"],
  "initial-cluster-state": ["existing", { "initial-cluster": "default=http://a:1,b=http://b:1" }],
  "initial-cluster-token": ["t"],
  "key-file": ["a.key", { ...CLIENT_TLS, "key-file": "" }],
  "listen-client-http-urls": ["http://127.0.0.1:4"],
  "listen-client-urls": ["unix://a:1"],
  "listen-metrics-urls": ["http://127.0.0.1:5"],
  "listen-peer-urls": ["http://[::1]:6"],
  "log-level": ["warn"],
  "log-output": ["stdout"],
  "log-outputs": ["stderr,a.log"],
  "log-rotation-config-json": ['{"maxsize":1}', { "enable-log-rotation": "true", "log-outputs": "a.log" }],
  "max-concurrent-streams": ["3"],
  "max-learners": ["2"],
  "max-request-bytes": ["33554432"],
  "max-txn-ops": ["1000000"],
  name: ["_any text"],
  "peer-auto-tls": ["true", { "listen-peer-urls": "https://127.0.0.1:2" }],
  "peer-cert-allowed-cn": ["a", PEER_CA],
  "peer-cert-allowed-hostname": ["a", PEER_CA],
  "peer-cert-file": ["a.pem", { ...PEER_TLS, "peer-cert-file": "" }],
  "peer-client-cert-auth": ["true", PEER_TLS],
  "peer-client-cert-file": ["b.pem", { ...PEER_TLS, "peer-client-key-file": "b.key" }],
  "peer-client-key-file": ["b.key", { ...PEER_TLS, "peer-client-cert-file": "b.pem" }],
  "peer-crl-file": ["revoked.der", PEER_CA],
  "peer-key-file": ["a.key", { ...PEER_TLS, "peer-key-file": "" }],
  "peer-skip-client-san-verification": ["true", PEER_TLS],
  "peer-trusted-ca-file": ["ca.pem", PEER_TLS],
  "quota-backend-bytes": ["53248"],
  "quota-memory-bytes": ["53248"],
  "strict-reconfig-check": ["false"],
  "tls-max-version": ["TLS1.2", CLIENT_TLS],
  "tls-min-version": ["TLS1.3", CLIENT_TLS],
  "trusted-ca-file": ["ca.pem", CLIENT_TLS],
  "wal-dir": ["elsewhere.wal"],
  "watch-progress-notify-interval": ["5s"],
};
/** Flags that change none of a starting node's settings. They have their own tests. */
const ELSEWHERE = new Set(["client-cert-auth", "config-file", "force-new-cluster", "self-signed-cert-validity"]);

/** The ways to pass settings. Each function returns the command-line arguments and the environment variables. */
const WAYS: Readonly<Record<string, (given: Given) => readonly [readonly string[], Given]>> = {
  flag: (given) => [Object.entries(given).map(([name, value]) => `--${name}=${value}`), {}],
  variable: (given) => {
    const named = Object.entries(given).map(([name, value]) => {
      return [`ETCD_${name.replaceAll("-", "_").toUpperCase()}`, value] as const;
    });
    return [[], Object.fromEntries(named)];
  },
  "key of a file": (given) => {
    fs.writeFileSync("etcd.yml", JSON.stringify(given));
    return [["--config-file=etcd.yml"], {}];
  },
};

/** For each way, how a message tells the user to take a setting away. */
const REMOVALS: Readonly<Record<string, (name: string) => string>> = {
  flag: () => "remove the flag",
  variable: (name) => `unset ETCD_${name.replaceAll("-", "_").toUpperCase()}`,
  "key of a file": (name) => `remove ${name} from etcd.yml`,
};

/** Changes to a directory with the files that the examples name. */
function enterDirectory(t: TestContext): void {
  const before = process.cwd();
  t.after(() => process.chdir(before));
  process.chdir(temporaryDirectory(t));
  const authority = new Authority("ca");
  for (const name of ["a", "b"]) {
    const { cert, key } = authority.issue({ names: [name] });
    fs.writeFileSync(`${name}.pem`, cert);
    fs.writeFileSync(`${name}.key`, key);
  }
  fs.writeFileSync("ca.pem", authority.pem);
  fs.writeFileSync("revoked.der", authority.revocationList().replaceAll(/-.*-/g, ""), "base64");
}

/** Returns the complete configuration that a member would start with, as text, and the notices that it would print. */
async function plan(args: readonly string[], variables: Given = {}) {
  const options = (await readEtcdOptions(args, variables))!;
  const translation = translate(options, hasNodeData);
  const certificates = await certificatesOf(options, translation);
  const { flags } = await membershipOf(translation, options);
  const settings = memberSettings(translation, certificates, flags);
  return {
    text: inspect([settings, translation.logOutputs, translation.logRotation], { depth: 6 }),
    notes: options.notes,
  };
}

for (const [way, give] of Object.entries(WAYS)) {
  test(`each ${way} takes effect, is refused with an alternative, or is logged as ignored with a reason`, async (t) => {
    enterDirectory(t);
    for (const [name, flag] of FLAGS) {
      if (flag.type === "refused") {
        const message = `--${name} is not supported: ${flag.remedy}, and ${REMOVALS[way]!(name)}`;
        await assert.rejects(plan(...give({ [name]: "true" })), { message });
      } else if (flag.type === "internal") {
        const { notes } = await plan(...give({ [name]: String(flag.actual !== "true") }));
        assert.deepEqual(notes, [`--${name} has no effect: ${flag.reason}`]);
      } else if (!ELSEWHERE.has(name)) {
        const [value, others = {}] = EXAMPLES[name] ?? assert.fail(`no example for --${name}`);
        const without = await plan(...give(others)).catch(() => ({ text: "refused" }));
        const { text, notes } = await plan(...give({ ...others, [name]: value }));
        assert.ok(text !== without.text, `--${name} has no effect`);
        assert.deepEqual(notes, [], name);
      }
    }
  });
}

test("a setting that the others make ineffective is logged as ignored, unless it describes the member", async (t) => {
  enterDirectory(t);
  fs.writeFileSync("etcd.yml", "nmae: a");
  const notesOf = async (text: string, variables?: Given) => (await plan(text.split(" "), variables)).notes;
  assert.deepEqual(await notesOf("--pre-vote --logger=zap --enable-v2=false --proxy=off"), []);
  assert.deepEqual(await notesOf("--cert-file=a.pem --client-cert-auth --tls-min-version=TLS1.3"), [
    "--cert-file, --client-cert-auth have no effect: no client URL has https or unixs",
    "--tls-min-version has no effect: no URL has https or unixs",
  ]);
  assert.deepEqual(await notesOf("--name=a", { ETCD_NAME: "b", ETCD_NMAE: "c", ETCD_SERVICE_HOST: "d" }), [
    "ETCD_NAME has no effect: a flag overrides it",
    "ETCD_NMAE has no effect: not a setting of etcd",
  ]);
  assert.deepEqual(await notesOf("--config-file=etcd.yml --name=a"), [
    "--name has no effect: only the settings in etcd.yml are used",
    "nmae has no effect: not a setting of etcd",
  ]);
});

test("contradictory settings are refused", async (t) => {
  enterDirectory(t);
  for (const [given, reason] of [
    [{ ...CLIENT_TLS, "client-cert-auth": "true" }, /--client-cert-auth also needs --trusted-ca-file/],
    [{ ...PEER_TLS, "peer-cert-allowed-cn": "a" }, /needs --peer-trusted-ca-file/],
    [{ ...CLIENT_TLS, "cipher-suites": "TLS_RSA_WITH_RC4_128_SHA" }, /too weak/],
    [{ "listen-metrics-urls": "https://127.0.0.1:1" }, /needs --cert-file/],
    [{ "initial-cluster": "default=http://a:1,b=https://b:1" }, /all peer URLs or none/],
    [{ "initial-cluster": "b=http://b:1" }, /has no member "default"/],
    [{ "initial-cluster": "default=http://a:1", "initial-advertise-peer-urls": "http://a:2" }, /must be the same/],
    [{ "initial-cluster-state": "old" }, /new or existing/],
    [{ "initial-cluster": "default=http://a:1,default=http://b:1" }, /several URLs for default/],
    [{ "initial-advertise-peer-urls": "http://a:1,http://b:1" }, /members connect to only one/],
  ] as const) {
    await assert.rejects(plan(...WAYS["flag"]!(given)), reason);
  }
});

test("one message has all the changes that a configuration needs, spelled as the settings were given", async (t) => {
  enterDirectory(t);
  const published = { "enable-v2": "true", "max-request-bytes": "104857600" };
  for (const [way, changes] of [
    ["flag", /remove the flag; .* pass --max-request-bytes=50331648$/],
    ["variable", /unset ETCD_ENABLE_V2; .* set ETCD_MAX_REQUEST_BYTES=50331648$/],
    ["key of a file", /remove enable-v2 from etcd.yml; .* write "max-request-bytes: 50331648" in etcd.yml$/],
  ] as const) {
    await assert.rejects(plan(...WAYS[way]!(published)), changes);
    await plan(...WAYS[way]!({ "max-request-bytes": "50331648" }));
  }
});

test("a generated certificate is valid for the configured years, and is kept for the next start", async (t) => {
  enterDirectory(t);
  const args = ["--listen-client-urls=https://127.0.0.1:1", "--auto-tls", "--self-signed-cert-validity=3"];
  const { text } = await plan(args);
  const file = path.join("default.etcd", "fixtures", "client", "cert.pem");
  const { validFrom, validTo } = new X509Certificate(fs.readFileSync(file));
  assert.equal(Math.round((Date.parse(validTo) - Date.parse(validFrom)) / 86_400_000), 3 * 365);
  assert.equal((await plan(args)).text, text);
});

test("a generated certificate is replaced if it or its key is damaged", async (t) => {
  enterDirectory(t);
  const args = ["--listen-client-urls=https://127.0.0.1:1", "--auto-tls"];
  await plan(args);
  for (const name of ["cert.pem", "key.pem"]) {
    const file = path.join("default.etcd", "fixtures", "client", name);
    // The replaced character lies in the certificate's serial number, and in the private half of the key.
    const at = name === "cert.pem" ? 52 : 85;
    const intact = fs.readFileSync(file, "utf8");
    const damaged = intact.slice(0, at) + (intact[at] === "A" ? "B" : "A") + intact.slice(at + 1);
    fs.writeFileSync(file, damaged);
    await plan(args);
    assert.notEqual(fs.readFileSync(file, "utf8"), damaged);
  }
});

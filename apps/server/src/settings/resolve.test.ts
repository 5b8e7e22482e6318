import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { SETTING_VARIABLES } from "@quorate/calls/node";
import { ServerError, type SettingTable } from "@quorate/service/settings";
import { Authority } from "@quorate/testkit/authority";

import { catalogue } from "../catalogue.ts";
import { saveCluster } from "../members/saved-cluster.ts";
import { HTTP, PEER } from "../ports.ts";
import { exposureWarnings } from "./exposure.ts";
import { nodeSettings } from "./node-settings.ts";
import { resolveSettings, type Sources } from "./resolve.ts";
import { kebab, type NodeSettings, nodeTable, settingTable, variableOf } from "./table.ts";

const CERTIFICATES = new Authority("authority").credentials("127.0.0.1", "n1", "n2", "n3", "n4");

const nowhere = { flags: {} };
const base = { name: "n1", dataDir: "d" };

function withFile<T>(text: string, run: (file: string) => T): T {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-settings-"));
  try {
    const file = path.join(directory, "q.json");
    fs.writeFileSync(file, text);
    return run(file);
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
}

/** Resolves only the named node settings. */
function resolve<K extends keyof NodeSettings>(names: readonly K[], sources: Sources) {
  const rows = names.map((name) => [name, nodeTable[name]]);
  const table = Object.fromEntries(rows) as unknown as SettingTable<Pick<NodeSettings, K>>;
  return resolveSettings(table, sources);
}

function refusal(run: () => unknown): string {
  let message = "";
  assert.throws(run, (error) => {
    assert.ok(error instanceof ServerError);
    message = error.message;
    return true;
  });
  return message;
}

function refusedNode(flags: object, environment: Record<string, string> = {}): string {
  return refusal(() => nodeSettings({ flags: { ...base, ...flags }, environment, file: undefined }));
}

test("a setting's flag and variable are derived from its name", () => {
  assert.equal(kebab("peerTrustedCaFile"), "peer-trusted-ca-file");
  assert.equal(variableOf("electionMs"), "QUORATE_ELECTION_MS");
});

test("flags override variables, variables the file, and the file the defaults", () => {
  withFile('{"portBase": 3000, "electionMs": 900, "heartbeatMs": 60}', (file) => {
    const { values, given } = resolve(["portBase", "electionMs", "heartbeatMs", "logLevel"], {
      flags: { portBase: "1000" },
      environment: { QUORATE_PORT_BASE: "2000", QUORATE_ELECTION_MS: "800" },
      file,
    });
    assert.deepEqual(values, { portBase: 1000, electionMs: 800, heartbeatMs: 60, logLevel: "info" });
    assert.ok(given("portBase"));
    assert.ok(!given("logLevel"));
  });
});

test("a variable can name the file, and an empty variable for a number is unset", () => {
  withFile('{"portBase": 3000}', (file) => {
    const environment = { QUORATE_CONFIG: file, QUORATE_PORT_BASE: "" };
    const { values } = resolve(["portBase"], { flags: {}, environment, file: undefined });
    assert.equal(values.portBase, 3000);
  });
});

test("an empty variable is refused where the default would found a cluster or leave out a protection", () => {
  const names = ["cluster", "join", "clusterToken", "peerCertFile", "clientCertAuth", "operatorTokenFile"];
  for (const name of [...names, "chubbyTokensFile", "chubbyAnonymous", "documentsTokenIssuer", "config"]) {
    const environment = { [variableOf(name)]: "" };
    const table = { ...nodeTable, ...Object.assign({}, ...catalogue.map(({ settings }) => settings)) };
    const message = refusal(() => resolveSettings(table, { flags: base, environment }));
    assert.equal(message, `${variableOf(name)} is empty: give it a value, or unset it to use the default`);
  }
  const environment = { QUORATE_CLUSTER_TOKEN: "" };
  const tokenOf = (sources: Sources): string =>
    resolve(["clusterToken"], { ...sources, environment }).values.clusterToken;
  assert.equal(tokenOf({ flags: { clusterToken: "flag" } }), "flag");
  withFile('{"clusterToken": "file"}', (file) => assert.equal(tokenOf({ flags: {}, file }), "file"));
});

test("the error for an invalid value contains its source and the allowed values", () => {
  assert.equal(
    refusal(() => resolve(["electionMs"], { ...nowhere, flags: { electionMs: "fast" } })),
    '--election-ms is "fast", but must be a whole number of milliseconds from 50 to 60000',
  );
  assert.equal(
    refusal(() => resolve(["portBase"], { ...nowhere, environment: { QUORATE_PORT_BASE: "70000" } })),
    'QUORATE_PORT_BASE is "70000", but must be a port number from 0 to 65516',
  );
  withFile('{"logLevel": 7}', (file) => {
    const message = refusal(() => resolve(["logLevel"], { ...nowhere, file }));
    assert.equal(
      message,
      `"logLevel" in ${file} is 7, but must be one of trace, debug, info, warn, error, fatal, silent`,
    );
  });
});

test("the error for a malformed cluster contains the invalid part", () => {
  const message = refusedNode({ cluster: "n1=127.0.0.1:7501,n2" });
  assert.match(message, /^--cluster is .* but must be a comma-separated list of NAME=HOST:PEERPORT .*; "n2" does not/);
});

test("a file that is missing, not a JSON object, or has unknown settings is rejected", () => {
  const read = (file: string): string => refusal(() => resolve(["portBase"], { ...nowhere, file }));
  assert.match(read("/nowhere/q.json"), /cannot read the configuration file: ENOENT/);
  withFile("{", (file) => assert.match(read(file), /is not JSON/));
  withFile("[1]", (file) => assert.match(read(file), /must be a JSON object/));
  withFile('{"portBsae": 1}', (file) => {
    assert.match(read(file), /"portBsae" in .* is not a setting \(did you mean portBase\?\)/);
  });
});

test("the configuration file may begin with a byte order mark", () => {
  withFile('\uFEFF{"portBase": 7600}', (file) => {
    assert.equal(resolveSettings({ portBase: nodeTable.portBase }, { ...nowhere, file }).values.portBase, 7600);
  });
});

test("the error for a missing setting contains its flag, variable and key", () => {
  assert.match(
    refusal(() => nodeSettings(nowhere)),
    /^--name, QUORATE_NAME or "name" in the configuration file is missing: /,
  );
});

test("a node without --cluster founds a cluster with one member", () => {
  const settings = nodeSettings({ ...nowhere, flags: { ...base, portBase: "9000" } });
  assert.deepEqual(settings.cluster, [{ name: "n1", host: "127.0.0.1", port: 9001 }]);
});

test("a node must be in its cluster, with its own port", () => {
  const cluster = "n2=127.0.0.1:7521,n3=127.0.0.1:7541";
  assert.match(refusedNode({ cluster }), /--name is "n1", but must be one of the members .*: n2, n3/);
  assert.match(
    refusedNode({ name: "n2", cluster, portBase: "7500" }),
    /--cluster has port 7521 for n2, but its peer port is 7501: give --peer-port 7521/,
  );
  const { portOf } = nodeSettings({ flags: { ...base, name: "n2", cluster } });
  assert.deepEqual([portOf(HTTP), portOf(PEER)], [7520, 7521]);
});

test("a node that has joined keeps the settings of the cluster, whatever its flags are", (t) => {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-settings-"));
  t.after(() => fs.rmSync(dataDir, { recursive: true }));
  const flags = { name: "n4", dataDir, portBase: "7560" };
  const read = (more: object) => nodeSettings({ ...nowhere, flags: { ...flags, ...more } });
  assert.equal(read({ join: "127.0.0.1:7501,h:7521" }).membership, "joining");
  assert.match(
    refusal(() => read({ join: "nowhere" })),
    /--join is "nowhere", but must be a comma-separated list of HOST:PEERPORT/,
  );
  const cluster = "n4=127.0.0.1:7561";
  assert.equal(read({ join: "h:7501", cluster }).membership, "joining");
  const founder = { name: "n1", host: "h", port: 7501 };
  const self = { name: "n4", host: "far", port: 7561 };
  const consensus = new Map([["etcd", "paxos"]] as const);
  const services = ["etcd"];
  const book = { clusterToken: "t", founders: ["n1"], members: [self, founder], services, consensus };
  saveCluster(dataDir, book);
  // `--consensus` is ignored on a restart. A group may have switched protocols in the meantime, so the protocol
  // recorded in its data wins.
  for (const more of [{}, { join: "127.0.0.1:7501" }, { consensus: "etcd=raft" }]) {
    const settings = read(more);
    assert.equal(settings.membership, "joined");
    assert.deepEqual([settings.founders, settings.cluster], [["n1"], [founder, self]]);
    assert.deepEqual([settings.clusterToken, settings.services], ["t", ["etcd"]]);
    assert.deepEqual(settings.consensus, consensus);
  }
  assert.match(
    refusal(() => read({ clusterToken: "x" })),
    /--cluster-token is x, but .* is t/,
  );
  // `--cluster` has newer addresses than the saved ones, and a node with it cannot found a cluster by itself.
  assert.deepEqual(read({ cluster }).cluster, [founder, { ...self, host: "127.0.0.1" }]);
  assert.deepEqual([read({}).foundsAlone, read({ cluster }).foundsAlone], [true, false]);
});

test("the election timeout must be at least three heartbeats", () => {
  assert.match(
    refusedNode({ electionMs: "100" }),
    /--election-ms is 100, but must be at least 3 times the 100 of --heartbeat-ms \(by default\)/,
  );
});

test("a node that listens beyond this machine needs TLS or --insecure", () => {
  const cluster = "n1=10.0.0.1:7501,n2=10.0.0.2:7501,n3=10.0.0.3:7501";
  const message = refusedNode({ host: "0.0.0.0", cluster });
  assert.match(message, /--host is 0\.0\.0\.0, .* --cert-file, --key-file, --trusted-ca-file and --client-cert-auth/);
  assert.match(message, /, --peer-cert-file, --peer-key-file and --peer-trusted-ca-file/);
  const told = { ...base, host: "0.0.0.0", cluster, insecure: true };
  assert.equal(nodeSettings({ ...nowhere, flags: told }).insecure, true);
  const spoken = { QUORATE_INSECURE: "yes" };
  const flags = { ...base, host: "0.0.0.0", cluster };
  assert.equal(nodeSettings({ flags, environment: spoken, file: undefined }).host, "0.0.0.0");
});

test("a node that listens on all addresses needs one that others can connect to", (t) => {
  const wanted = /cannot connect to 0\.0\.0\.0: give this node's address by --cluster n1=HOST:7501/;
  assert.match(refusedNode({ host: "0.0.0.0", insecure: true, cluster: "n1=0.0.0.0:7501" }), wanted);
  const alone = nodeSettings({ ...nowhere, flags: { ...base, host: "0.0.0.0", insecure: true } });
  assert.deepEqual([alone.cluster[0]!.host, alone.founding], ["127.0.0.1", "all"]);
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-settings-"));
  t.after(() => fs.rmSync(dataDir, { recursive: true }));
  // Save the cluster as `quorate restore` does when it runs without `--cluster`.
  const members = [{ name: "n1", host: "127.0.0.1", port: 0 }];
  const rest = { clusterToken: "t", services: ["etcd"], consensus: new Map() };
  saveCluster(dataDir, { founders: ["n1"], members, ...rest });
  const flags = { dataDir, host: "0.0.0.0", insecure: true };
  assert.match(refusedNode(flags), wanted);
  const told = { ...base, ...flags, cluster: "n1=10.0.0.1:7501" };
  const { cluster } = nodeSettings({ ...nowhere, flags: told });
  assert.deepEqual(cluster, [{ name: "n1", host: "10.0.0.1", port: 7501 }]);
});

test("beyond this machine clients need certificates too, unless a flag opens the port", (t) => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-settings-"));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  const write = (name: "ca" | "cert" | "key"): string => {
    const file = path.join(directory, name);
    fs.writeFileSync(file, CERTIFICATES[name]);
    return file;
  };
  const files = { certFile: write("cert"), keyFile: write("key"), trustedCaFile: write("ca") };
  const open = { ...files, host: "10.0.0.1", services: "etcd" };
  assert.match(refusedNode(open), /: give --trusted-ca-file and --client-cert-auth \(or --allow-/);
  const read = (more: object) => nodeSettings({ ...nowhere, flags: { ...base, ...open, ...more } });
  assert.deepEqual(exposureWarnings(read({ clientCertAuth: true })), []);
  assert.deepEqual(exposureWarnings(read({ allowAnonymous: true })), [
    "clients need no certificate: every host that reaches 10.0.0.1 can read and write all data",
  ]);
  const plain = { ...nowhere, flags: { ...base, host: "10.0.0.1", insecure: true } };
  assert.equal(exposureWarnings(nodeSettings(plain)).length, 2);
  assert.deepEqual(exposureWarnings(nodeSettings({ ...nowhere, flags: { ...base, insecure: true } })), []);
});

test("a certificate flag needs the other flags of its set", () => {
  assert.match(refusedNode({ certFile: "c.pem" }), /TLS for clients also needs --key-file/);
  assert.match(
    refusedNode({ peerKeyFile: "k.pem" }),
    /TLS between nodes also needs --peer-cert-file and --peer-trusted-ca-file/,
  );
  assert.match(refusedNode({ certFile: "/nowhere/c", keyFile: "k" }), /cannot read --cert-file: /);
});

test("only engines and services that exist are accepted", () => {
  assert.match(refusedNode({ consensus: "etcd=synod" }), /comma-separated list of SERVICE=PROTOCOL: etcd on raft/);
  assert.match(
    refusedNode({ services: "etcd,mongo" }),
    /--services is "etcd,mongo", but must be all, or a comma-separated list/,
  );
  const { consensus } = nodeSettings({ ...nowhere, flags: { ...base, consensus: "etcd=raft" } });
  assert.equal(consensus.get("etcd"), "raft");
});

test("a host must not contain a port", () => {
  assert.match(refusedNode({ host: "127.0.0.1:7500" }), /without a port/);
});

test("all services can be selected at once, and each has its own settings", () => {
  const settings = nodeSettings({ flags: { ...base, services: "all", quotaBytes: "2000000" } });
  assert.deepEqual(
    settings.services,
    catalogue.map(({ name }) => name),
  );
  assert.deepEqual(settings.serviceSettings.get("etcd"), {
    authTokenTtl: 300,
    bcryptCost: 10,
    maxConcurrentStreams: 2 ** 31 - 1,
    etcdAdvertiseUrls: [],
    etcdMetricsUrls: [],
    etcdClientsAreOperators: false,
    watchProgressMs: 600_000,
    quotaBytes: 2_000_000,
    quotaMemoryBytes: 0,
    authToken: "simple",
    maxTxnOps: 128,
    maxRequestBytes: 1_572_864,
    autoCompactionRetention: "auto",
  });
  assert.match(refusedNode({ quotaBytes: "few" }), /^--quota-bytes is "few", but must be a whole/);
});

test("--join-as needs --join, an address that others can use, and the node's peer port", () => {
  const refusalOf = (flags: object) => refusal(() => nodeSettings({ flags: { ...base, ...flags } }));
  assert.match(refusalOf({ joinAs: "a:7501" }), /--join-as also needs --join/);
  assert.match(refusalOf({ join: "b:7501", joinAs: "0.0.0.0:7501" }), /other members can connect/);
  assert.match(refusalOf({ join: "b:7501", joinAs: "a:7601" }), /peer port, which is 7501/);
});

test("the clients know the variable of every setting; npm run generate writes their list", () => {
  const listed = SETTING_VARIABLES.trim()
    .split(/\s+/)
    .map((name) => `QUORATE_${name}`);
  assert.deepEqual(listed, Object.keys(settingTable).map(variableOf).toSorted());
});

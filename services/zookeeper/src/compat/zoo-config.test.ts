import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { Authority } from "@quorate/testkit/authority";
import { inProperties } from "@quorate/testkit/platform";

import { ZooConfigError } from "./config-error.ts";
import { parseJaasUsers } from "./jaas.ts";
import { readZooConfig, type ZooConfig } from "./zoo-config.ts";

const { key, cert } = new Authority("authority").issue({ names: ["a"] });
const SECURE = "secureClientPort=2281\nssl.keyStore.location=DIR/store\n";

function sessionTimes({ flags }: ZooConfig): readonly unknown[] {
  return [flags.zookeeperMinSessionMs, flags.zookeeperMaxSessionMs];
}

function configure(t: TestContext, text: string, id: string = "2"): string {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-zoo-"));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(path.join(directory, "myid"), id);
  writeFileSync(path.join(directory, "store"), key + cert);
  const file = path.join(directory, "zoo.cfg");
  writeFileSync(file, text.replaceAll("DIR", inProperties(directory)));
  return file;
}

const ENSEMBLE = `
# An ordinary file.
tickTime=2000
initLimit = 10
dataDir=DIR
clientPort=2182
server.1=a.example:2888:3888
server.2=b.example:2888:3888:participant;10.0.0.2:2182
server.3=[::1]:2888:3888:observer;2183
snapshot.compression.method=gz
`;

test("an ordinary zoo.cfg is read, and keys without an effect are reported", (t) => {
  const config = readZooConfig(configure(t, ENSEMBLE));
  assert.equal(config.id, 2);
  assert.deepEqual(config.client, { host: "10.0.0.2", port: 2182, encryption: "none" });
  assert.deepEqual(sessionTimes(config), [4000, 40_000]);
  assert.deepEqual(
    config.servers.map(({ id, host, isObserver, client }) => [id, host, isObserver, client?.port]),
    [
      [1, "a.example", false, undefined],
      [2, "b.example", false, 2182],
      [3, "::1", true, 2183],
    ],
  );
  assert.deepEqual(
    config.notes.map((note) => note.split(":")[0]),
    ["initLimit", "snapshot.compression.method"],
  );
});

test("settings of clients and of the AdminServer are read", (t) => {
  const lines = `${ENSEMBLE}
skipACL=yes
globalOutstandingLimit=300
admin.commandURL=/admin
dataLogDir=/log
superUser=ann
superUser.2=bob
X509AuthenticationProvider.superUser=CN=carol
sessionRequireClientSASLAuth=true
root.logger=TRACE,CONSOLE
quorumListenOnAllIPs=true
`;
  const config = readZooConfig(configure(t, lines));
  const { flags, admin, dataLogDir, logLevel, listensEverywhere } = config;
  assert.deepEqual(
    [flags.zookeeperSkipAcl, flags.zookeeperMaxOutstanding, admin?.root, dataLogDir],
    [true, 150, "/admin", "/log"],
  );
  assert.deepEqual([logLevel, listensEverywhere], ["trace", true]);
  assert.deepEqual(flags.zookeeperSuperUsers, ["sasl:ann", "sasl:bob", "x509:CN=carol"]);
  assert.deepEqual(flags.zookeeperRequiredSchemes, ["sasl"]);
  const schemes = "enforce.auth.enabled=true\nenforce.auth.schemes=sasl, x509";
  const required = readZooConfig(configure(t, `${ENSEMBLE}${schemes}`)).flags.zookeeperRequiredSchemes;
  assert.deepEqual(required, ["sasl", "x509"]);
});

test("errors name the file and the key", (t) => {
  const attempt = (text: string, id?: string) => () => readZooConfig(configure(t, text, id));
  assert.throws(attempt("clientPort=1"), { name: "ZooConfigError", message: /dataDir is missing/ });
  assert.throws(attempt("dataDir=DIR\nclientPort=x"), /clientPort must be a whole number, not "x"/);
  assert.throws(attempt(`${ENSEMBLE}server.4=nowhere`), /server\.4=nowhere: use server\.NUMBER=HOST:PEER_PORT/);
  assert.throws(attempt(`${ENSEMBLE}server.x=a:1:2`), /server\.x=a:1:2: use server\.NUMBER/);
  assert.throws(attempt("dataDir=DIR"), /there is no client port/);
  assert.throws(attempt(`${ENSEMBLE}clientPort=1`), /contradicts 10\.0\.0\.2:2182/);
  assert.throws(attempt(`${ENSEMBLE}reconfigEnabled=yes`), /must be true or false/);
  assert.throws(attempt(`${ENSEMBLE}dynamicConfigFile=DIR/myid`), /myid: move 2 to /);
  assert.throws(attempt(`${ENSEMBLE}java.security.auth.login.config=/none`), /cannot read \/none/);
  assert.throws(attempt(ENSEMBLE, "9"), /myid must hold the number of this server, one of 1, 2, 3/);
  assert.throws(() => readZooConfig("/no/such/file"), ZooConfigError);
  assert.throws(attempt(`${ENSEMBLE}server.7=a:1:2|b:1:2`), /server.7 needs one host/);
  assert.throws(attempt(`${ENSEMBLE}sslQuorum=true`), /needs ssl\.quorum\.keyStore\.location/);
  const secured = `${ENSEMBLE}sslQuorum=true\nssl.quorum.`;
  assert.throws(attempt(`${secured}crl=true`), /whether a certificate is revoked/);
  assert.throws(attempt(`${ENSEMBLE}quorum.auth.enableSasl=true`), /needs -Djava\.security/);
  assert.throws(attempt(`${ENSEMBLE}jute.maxbuffer=60000000`), /write jute.maxbuffer=50266112 in zoo.cfg/);
  assert.throws(attempt(`${ENSEMBLE}quorate.engine=vsr`), /use zab, raft or paxos/);
  assert.throws(attempt(`${ENSEMBLE}enforce.auth.enabled=true`), /needs enforce\.auth\.schemes/);
  assert.throws(attempt(`${ENSEMBLE}secureClientPort=1`), /needs ssl\.keyStore\.location/);
});

test("users come from the server's section of a JAAS file", () => {
  const text = `Client { user_x="no"; };
    Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_super="s" user_bob="b c"; };`;
  assert.deepEqual(
    [...parseJaasUsers(text)],
    [
      ["super", "s"],
      ["bob", "b c"],
    ],
  );
});

test("a user in a comment of the JAAS file cannot log in, and a password may contain a brace", () => {
  const text = `Server { DigestLoginModule required
    // user_old="a"
    /* user_older="b" */ user_new="c}d"; };`;
  assert.deepEqual([...parseJaasUsers(text)], [["new", "c}d"]]);
});

test("a password that refers to a property is rejected, instead of being the name of that property", () => {
  assert.throws(() => parseJaasUsers(`Server { M required user_a="\${b}"; };`), /to a property/);
});

test("a single server.N line only supplies the client port, unless standalone mode is off or reconfig is on", (t) => {
  const read = (more: string): ZooConfig =>
    readZooConfig(configure(t, `dataDir=DIR\nserver.2=localhost:2888:3888;2181\n${more}`));
  const { id, servers, client, notes } = read("");
  assert.deepEqual([id, servers, client?.port, notes], [2, [], 2181, []]);
  for (const key of ["standaloneEnabled=false", "reconfigEnabled=true"]) assert.equal(read(key).servers.length, 1);
});

test("an empty whitelist allows only srvr", (t) => {
  const { flags } = readZooConfig(configure(t, `${ENSEMBLE}4lw.commands.whitelist=`));
  assert.deepEqual(flags.zookeeperWords, ["srvr"]);
});

test("a damaged key store is rejected", (t) => {
  const file = configure(t, `${ENSEMBLE}${SECURE}`);
  for (const [start, message] of [
    ["feedfeed00000002", /cannot use .*store/],
    ["308201", /cannot use .*store/],
    ["cececece", /keytool -importkeystore/],
  ] as const) {
    writeFileSync(path.join(path.dirname(file), "store"), Buffer.from(start, "hex"));
    assert.throws(() => readZooConfig(file), message);
  }
});

test("secureClientPort replaces the default client port, and requires client certificates by default", (t) => {
  const lines = `dataDir=DIR\n${SECURE}`;
  assert.throws(() => readZooConfig(configure(t, lines)), /ssl\.clientAuth=none needs ssl\.trustStore/);
  const { client, secure } = readZooConfig(configure(t, `${lines}ssl.clientAuth=none`));
  assert.deepEqual([client, secure], [undefined, { host: "0.0.0.0", port: 2281 }]);
  const both = readZooConfig(configure(t, `${lines}ssl.clientAuth=none\nclientPort=2182`));
  assert.equal(both.client?.port, 2182);
});

test("cipher suites have Java's names, and select the versions of TLS", (t) => {
  const suites = "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, TLS_RSA_WITH_AES_256_CBC_SHA,TLS_NONE";
  const text = `dataDir=DIR\n${SECURE}ssl.clientAuth=none\nssl.ciphersuites=${suites}`;
  const { clientTls, notes } = readZooConfig(configure(t, text));
  assert.deepEqual(
    [clientTls?.ciphers, clientTls?.maxVersion, notes],
    ["ECDHE-ECDSA-CHACHA20-POLY1305:AES256-SHA", "TLSv1.2", ["ssl.ciphersuites: OpenSSL does not offer TLS_NONE"]],
  );
});

test("Kerberos in a JAAS file is rejected", () => {
  const text = "Server { com.sun.security.auth.module.Krb5LoginModule required; };";
  assert.throws(() => parseJaasUsers(text), /Kerberos is not supported/);
});

test("ssl.clientAuth is read in any case, and an unknown value is rejected", (t) => {
  const lines = `dataDir=DIR\n${SECURE}ssl.trustStore.location=DIR/store\n`;
  const checksOf = (value: string): readonly unknown[] => {
    const tls = readZooConfig(configure(t, `${lines}ssl.clientAuth=${value}`)).clientTls!;
    return [tls.requestCert, tls.rejectUnauthorized];
  };
  for (const value of ["need", "NEED", ""]) assert.deepEqual(checksOf(value), [true, true]);
  assert.deepEqual(checksOf("Want"), [true, false]);
  assert.deepEqual(checksOf("NONE"), [false, false]);
  assert.throws(() => checksOf("required"), /use need, want or none/);
});

test("true is read in any case", (t) => {
  const config = readZooConfig(configure(t, `${ENSEMBLE}sessionRequireClientSASLAuth=True`));
  assert.deepEqual(config.flags.zookeeperRequiredSchemes, ["sasl"]);
  assert.throws(() => readZooConfig(configure(t, `${ENSEMBLE}sslQuorum=TRUE`)), /sslQuorum=true needs/);
});

test("-1 selects the default limits of session timeouts", (t) => {
  const config = readZooConfig(configure(t, `${ENSEMBLE}minSessionTimeout=-1\nmaxSessionTimeout=-1`));
  assert.deepEqual(sessionTimes(config), [4000, 40_000]);
});

test("all forms of Java's properties are read", (t) => {
  const text = String.raw`dataDir: DIR
! A comment does not continue: \
tickTime 500
clientPort	1
server.1: a:2888:3888
server.2=b\:2888\:3888
server.3 = \u0063:2888:\
    3888
superUser=a\\
znode.container.checkIntervalMs:700`;
  const { servers, flags, notes } = readZooConfig(configure(t, text));
  assert.deepEqual(
    servers.map(({ host, electionPort }) => `${host} ${electionPort}`),
    ["a 3888", "b 3888", "c 3888"],
  );
  assert.deepEqual(
    [flags.zookeeperTickMs, flags.zookeeperSuperUsers, flags.zookeeperContainerMs, notes],
    [500, ["sasl:a\\"], 700, []],
  );
});

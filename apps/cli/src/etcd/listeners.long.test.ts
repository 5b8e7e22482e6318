/** Tests the ports, certificates, names and logs of running members. */

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import http2 from "node:http2";
import https from "node:https";
import os from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import tls from "node:tls";

import { ownAddress } from "@quorate/testkit/addresses";
import { Authority, type Issue } from "@quorate/testkit/authority";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { TcpProxy } from "@quorate/testkit/proxy";
import { until } from "@quorate/testkit/wait";

import { addressIn, ask, Running } from "../harness.fixture.ts";

const READY = "ready to serve client requests";
const RANGE = JSON.stringify({ key: "YQ==" });

/** The IP address, directory and certificate authority that the members of one test share. */
class Site {
  readonly host: string = ownAddress();
  readonly authority: Authority;
  private readonly directory: string;
  private readonly t: TestContext;

  constructor(t: TestContext, root?: Authority) {
    this.t = t;
    this.authority = new Authority("etcd-ca", root);
    this.directory = temporaryDirectory(t);
    fs.writeFileSync(this.file("ca"), this.authority.pem);
  }

  file(name: string): string {
    return path.join(this.directory, name);
  }

  /** Writes a new certificate. Returns the command-line flags that name the certificate and its authority. */
  certify(prefix: "" | "peer-", issue: Issue, name: string = prefix): string {
    const { cert, key } = this.authority.issue(issue);
    const [certFile, keyFile] = [this.file(`${name}cert`), this.file(`${name}key`)];
    fs.writeFileSync(certFile, cert);
    fs.writeFileSync(keyFile, key);
    return `--${prefix}cert-file=${certFile} --${prefix}key-file=${keyFile} --${prefix}trusted-ca-file=${this.file("ca")}`;
  }

  start(name: string, flags: string, data: string = name): Running {
    return new Running(this.t, ["etcd", `--name=${name}`, `--data-dir=${this.file(data)}`, ...flags.split(/\s+/)]);
  }
}

async function ready(...members: readonly Running[]): Promise<void> {
  for (const member of members) await member.until("it is ready", () => member.stderr.includes(READY));
}

/** Sends a GET, or a POST if there is a body. The returned status is 0 if there was no response. */
async function request(url: string, options: https.RequestOptions = {}, body?: string) {
  const method = body === undefined ? "GET" : "POST";
  const sent = (url.startsWith("https") ? https : http).request(url, { method, agent: false, ...options });
  try {
    const [response] = (await once(sent.end(body), "response")) as [http.IncomingMessage];
    return { status: response.statusCode, headers: response.headers, body: await text(response) };
  } catch {
    return { status: 0, headers: {} as http.IncomingHttpHeaders, body: "" };
  }
}

async function membersAt(address: string): Promise<readonly string[]> {
  const { body } = await request(`http://${address}/v3/cluster/member/list`, {}, "{}");
  const { members } = JSON.parse(body) as { members: Record<string, string>[] };
  return members.map((each) => `${each["name"]} ${each["peerURLs"]} ${each["clientURLs"]}`).toSorted();
}

/** The TCP ports at which a process listens, on Linux. */
function portsOf(pid: number): readonly number[] {
  const files = fs.readdirSync(`/proc/${pid}/fd`).map((fd) => `/proc/${pid}/fd/${fd}`);
  const open = new Set(files.map((file) => fs.statSync(file, { throwIfNoEntry: false })?.ino));
  const tables = ["/proc/net/tcp", "/proc/net/tcp6"].filter((file) => fs.existsSync(file));
  const rows = tables.flatMap((file) => fs.readFileSync(file, "utf8").split("\n"));
  return rows
    .map((row) => row.trim().split(/\s+/))
    .filter((cells) => cells[3] === "0A" && open.has(Number(cells[9])))
    .map((cells) => Number.parseInt(cells[1]!.split(":")[1]!, 16))
    .toSorted((a, b) => a - b);
}

test("each URL is a listener of its own, and no other port is open", async (t) => {
  const site = new Site(t);
  const { host, authority } = site;
  const socketPath = site.file("clients.sock");
  const hasIpv6 = Object.values(os.networkInterfaces())
    .flat()
    .some((each) => each?.address === "::1");
  const member = site.start(
    "a",
    `--listen-client-urls=http://${host}:2379,https://${host}:2379,https://${host}:2479,unix://${socketPath}
    --listen-peer-urls=http://${host}:2380,http://${host}:2480 --log-outputs=stderr,${site.file("log")}
    --listen-metrics-urls=http://${hasIpv6 ? "[::1]" : host}:0,https://${host}:2381 ${site.certify("", { names: [host] })}
    --tls-min-version=TLS1.3 --client-cert-allowed-hostname=ann --cors=https://a.example --host-whitelist=${host},localhost`,
  );
  await ready(member);
  const metrics = addressIn(await member.logs(" serves "), "etcd-metrics");
  if (process.platform === "linux") {
    assert.deepEqual(portsOf(member.pid), [2379, 2380, 2381, 2479, 2480, Number(metrics.split(":").at(-1))]);
  }
  const ann = authority.credentials("ann");
  for (const [origin, options, status] of [
    [`http://${host}:2379`, {}, 200],
    [`https://${host}:2379`, ann, 200],
    [`https://${host}:2479`, ann, 200],
    ["http://localhost", { socketPath }, 200],
    [`http://${host}:2479`, {}, 0],
    [`https://${host}:2479`, { ca: ann.ca }, 0],
    [`https://${host}:2479`, authority.credentials("bob"), 0],
    [`https://${host}:2479`, { ...ann, maxVersion: "TLSv1.2" }, 0],
    [`http://${metrics}`, {}, 404],
    [`https://${host}:2381`, ann, 404],
    [`http://${host}:2380`, {}, 404],
    [`http://${host}:2379`, { headers: { host: "b.example" } }, 421],
    [`http://${host}:2379`, { headers: { origin: "https://b.example" } }, 403],
  ] as const) {
    const answer = await request(`${origin}/v3/kv/range`, options, RANGE);
    assert.equal(answer.status, status, `${origin} with ${Object.keys(options).join()}`);
  }
  const page = await request(`http://${host}:2379/v3/kv/range`, { headers: { origin: "https://a.example" } }, RANGE);
  assert.deepEqual([page.status, page.headers["access-control-allow-origin"]], [200, "https://a.example"]);
  assert.match(fs.readFileSync(site.file("log"), "utf8"), /enabled capabilities for version.*\n.*published/);

  const backup = ["backup", site.file("backup")];
  assert.match((await ask(...backup, `--endpoints=${host}:2480`)).stderr, /does not serve \/backup/);
  assert.equal((await ask(...backup, `--data-dir=${site.file("a")}`)).status, 0);
  assert.equal(fs.statSync(site.file("a/member/quorate.sock")).mode & 0o077, 0);

  site.certify("", { names: [host], commonName: "renewed" });
  const socket = tls.connect({ host, port: 2479, ...ann });
  await once(socket, "secureConnect");
  assert.equal(new X509Certificate(socket.getPeerCertificate().raw).subject, "CN=renewed");
  socket.destroy();
});

test("HTTP may have listeners of its own, without the JSON gateway; connections follow the flags for gRPC", async (t) => {
  const site = new Site(t);
  const { host } = site;
  const suite = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";
  await ready(
    site.start(
      "a",
      `--listen-client-urls=http://${host}:2379 --listen-client-http-urls=https://${host}:2479 --auto-tls
      --listen-peer-urls=http://${host}:2380 --enable-grpc-gateway=false --tls-max-version=TLS1.2 --cipher-suites=${suite}
      --max-concurrent-streams=3 --grpc-keepalive-interval=200ms`,
    ),
  );
  const any = { rejectUnauthorized: false };
  assert.equal((await request(`https://${host}:2479/health`, any)).status, 200);
  assert.equal((await request(`https://${host}:2479/v3/kv/range`, any, RANGE)).status, 404);
  assert.equal((await request(`https://${host}:2479/health`, { ...any, ciphers: "ECDHE+AES128" })).status, 0);
  assert.equal((await request(`http://${host}:2379/health`)).status, 0);
  const session = http2.connect(`http://${host}:2379`).on("error", () => {});
  t.after(() => session.destroy());
  const pinged = once(session, "ping");
  await once(session, "remoteSettings");
  assert.equal(session.remoteSettings.maxConcurrentStreams, 3);
  await pinged;
});

test("members behind mapped ports share a certificate, are ready with a quorum, and may be renamed", async (t) => {
  const site = new Site(t);
  const { host } = site;
  const names = ["a", "b", "c"];
  const proxies = await Promise.all(names.map((_, at) => TcpProxy.open({ host, port: 2380 + 10 * at })));
  t.after(() => Promise.all(proxies.map((proxy) => proxy.close())));
  const [peerA, peerB] = proxies.map(({ address }) => `https://${address}`);
  const cluster = proxies.map(({ address }, at) => `${names[at]}=https://${address}`).join();
  const shared = site.certify("peer-", { names: ["127.0.0.1"], commonName: "etcd" });
  const start = (at: number, name = names[at]!, certificate = shared): Running => {
    const flags = `--listen-client-urls=http://${host}:${2379 + 10 * at} --listen-peer-urls=https://${host}:${2380 + 10 * at}
      --initial-advertise-peer-urls=https://${proxies[at]!.address} --initial-cluster=${cluster} ${certificate}
      --peer-cert-allowed-cn=etcd`;
    return site.start(name, flags, names[at]);
  };
  const a = start(0);
  const other = start(2, "c", site.certify("peer-", { names: ["127.0.0.1"], commonName: "other" }, "other"));
  await a.until("c is refused", () => a.stderr.includes("client certificate authentication failed"));
  assert.doesNotMatch(a.stderr + other.stderr, /ready to serve|published/);
  await other.terminate();

  const b = start(1);
  await ready(a, b);
  const statusFor = async (address: string): Promise<number | undefined> => {
    const identity = site.authority.issue({ names: [address], commonName: "etcd" });
    return (await request(`${peerA}/status`, { ...identity, ca: site.authority.pem })).status;
  };
  // A client's certificate must match the address that the client connects from.
  assert.deepEqual([await statusFor("localhost"), await statusFor("10.0.0.1")], [200, 0]);
  await request(`http://${host}:2379/v3/kv/put`, {}, JSON.stringify({ key: "YQ==", value: "Yg==" }));
  await until("the socket has the status of b", async () => {
    return (await ask("status", `--data-dir=${site.file("a")}`)).stdout.includes("2 of 3 voters");
  });
  site.certify("peer-", { names: ["127.0.0.1", "renewed"], commonName: "etcd" });
  await until("the peer port has the new certificate", async () => {
    const identity = site.authority.issue({ names: ["127.0.0.1"], commonName: "etcd" });
    const options = { ...identity, ca: site.authority.pem, servername: "renewed" };
    return (await request(`${peerA}/status`, options)).status === 200;
  });

  // Stop member `c` before member `b` is renamed. That way, `a` cannot learn the new name from `c` at the end of the
  // test.
  const c = start(2);
  await ready(c);
  await c.terminate();
  await b.terminate();
  const renamed = start(1, "b:2");
  await ready(renamed);
  assert.match((await request(`http://${host}:2389/v3/kv/range`, {}, RANGE)).body, /"value":"Yg=="/);
  const listed = [`a ${peerA} http://${host}:2379`, `b:2 ${peerB} http://${host}:2389`];
  await until("the name is saved", () => fs.readFileSync(site.file("a/member/addresses.json"), "utf8").includes("b:2"));
  await Promise.all([a.killed(), renamed.killed()]);
  // A restarted member answers only once it has a majority, so start `a` and `c`. Member `b` stays down, so `a` must
  // read b's name from its own disk.
  await ready(start(0), start(2));
  assert.deepEqual((await membersAt(`${host}:2379`)).slice(0, 2), listed);
});

test("an intermediate authority is trusted without its root; certificates name users only with --client-cert-auth", async (t) => {
  const root = new Authority("root-ca");
  const site = new Site(t, root);
  const { host, authority } = site;
  const names = [host, "127.0.0.1"];
  const flags = `--initial-cluster=a=https://${host}:2380,b=https://${host}:2480
    ${site.certify("", { names })} ${site.certify("peer-", { names })}`;
  const urls = (port: number): string =>
    `--listen-client-urls=https://${host}:${port} --listen-peer-urls=https://${host}:${port + 1}`;
  await ready(site.start("a", `${urls(2379)} ${flags} --client-cert-auth`), site.start("b", `${urls(2479)} ${flags}`));
  const ca = authority.pem + root.pem;
  const call = (port: number, method: string, body: object, issuer = authority) => {
    const options = { ...issuer.credentials("root"), ca };
    return request(`https://${host}:${port}/v3/${method}`, options, JSON.stringify(body));
  };
  const range = (port: number, issuer?: Authority) => call(port, "kv/range", { key: "YQ==" }, issuer);
  assert.equal((await range(2379, root)).status, 0);
  await call(2479, "auth/user/add", { name: "root", password: "pw" });
  await call(2479, "auth/user/grant", { user: "root", role: "root" });
  assert.equal((await call(2479, "auth/enable", {})).status, 200);
  assert.match((await range(2479)).body, /user name is empty/);
  site.certify("", { names, commonName: "renewed" });
  await until("a has the user", async () => {
    return (await call(2379, "auth/status", {})).body.includes('"enabled":true');
  });
  assert.equal((await range(2379)).status, 200);
});

test("a member joins over Unix sockets with generated certificates", async (t) => {
  const site = new Site(t);
  const { host } = site;
  const [peerA, peerB] = ["a", "b"].map((name) => `unixs://${site.file(name)}.sock`);
  const urls = (port: number, peer = ""): string => {
    return `--listen-client-urls=http://${host}:${port} --listen-peer-urls=${peer} --peer-auto-tls`;
  };
  await ready(site.start("a", urls(2379, peerA)));
  await request(`http://${host}:2379/v3/cluster/member/add`, {}, JSON.stringify({ peerURLs: [peerB] }));
  await ready(
    site.start("b", `${urls(2479, peerB)} --initial-cluster=a=${peerA},b=${peerB} --initial-cluster-state=existing`),
  );
  assert.deepEqual(await membersAt(`${host}:2479`), [
    `a ${peerA} http://${host}:2379`,
    `b ${peerB} http://${host}:2479`,
  ]);
});

test("a member advertises 0.0.0.0, and follows the flags for passwords and tokens", async (t) => {
  const site = new Site(t);
  const { host } = site;
  const flags = `--listen-client-urls=http://${host}:2379 --listen-peer-urls=http://${host}:2380
    --initial-advertise-peer-urls=http://0.0.0.0:2380 --initial-cluster=a=http://0.0.0.0:2380 --bcrypt-cost=4 --auth-token-ttl=1`;
  await ready(site.start("a", flags));
  const call = async (method: string, body: object, authorization?: string): Promise<string> => {
    const options = authorization === undefined ? {} : { headers: { authorization } };
    return (await request(`http://${host}:2379/v3/${method}`, options, JSON.stringify(body))).body;
  };
  await call("auth/user/add", { name: "root", password: "pw" });
  await call("auth/user/grant", { user: "root", role: "root" });
  await call("auth/enable", {});
  await ask("backup", site.file("backup"), `--data-dir=${site.file("a")}`);
  assert.match(fs.readFileSync(site.file("backup"), "latin1"), /\$2b\$04\$/);
  const { token } = JSON.parse(await call("auth/authenticate", { name: "root", password: "pw" })) as { token: string };
  // Wait without polling, because each use of the token would extend its life.
  await pause(2500);
  assert.match(await call("kv/range", { key: "YQ==" }, token), /invalid auth token/);
});

test("--max-learners limits the learners, and no other members", async (t) => {
  const site = new Site(t);
  const { host } = site;
  const urls = `--listen-client-urls=http://${host}:2379 --listen-peer-urls=http://${host}:2380`;
  await ready(site.start("a", `${urls} --max-learners=1`));
  const add = async (port: number, isLearner: boolean): Promise<string> => {
    const body = JSON.stringify({ peerURLs: [`http://${host}:${port}`], isLearner });
    return (await request(`http://${host}:2379/v3/cluster/member/add`, {}, body)).body;
  };
  assert.match(await add(1, false), /"members"/);
  assert.match(await add(2, true), /"members"/);
  assert.match(await add(3, true), /etcdserver: too many learner members in cluster/);
  assert.match(await add(4, false), /"members"/);
});

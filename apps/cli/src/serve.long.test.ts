import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import net, { type AddressInfo } from "node:net";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { HostError } from "@quorate/host";
import { ServerError } from "@quorate/server/settings";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { EXIT } from "./errors.ts";
import { addressIn, ask, run, Running } from "./harness.fixture.ts";
import { isRecoverable } from "./serve.ts";

interface NodeReport {
  readonly members: readonly object[];
}

interface ServingNode {
  readonly node: Running;
  readonly dir: string;
  /** The node's HTTP address, as `host:port`. */
  readonly http: string;
  readonly etcd: string;
}

async function serveOne(t: TestContext, dir: string = temporaryDirectory(t)): Promise<ServingNode> {
  const node = new Running(t, argumentsFor(dir));
  const line = await node.line((each) => each.startsWith("n1 serves"));
  const address = addressIn(line, "http");
  await until(async () => (await fetch(`http://${address}/health`)).status === 200);
  return { node, dir, http: address, etcd: addressIn(line, "etcd") };
}

function argumentsFor(dir: string, ...flags: readonly string[]): readonly string[] {
  const dataDir = path.join(dir, "n1");
  return ["serve", "--name", "n1", "--data-dir", dataDir, "--port-base", "0", ...flags];
}

/** Requests a status with headers that `fetch` does not allow. */
function statusOf(address: string, headers: http.OutgoingHttpHeaders): Promise<number> {
  return new Promise((resolve, reject) => {
    const request = http.request(`http://${address}/status`, { headers }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    request.on("error", reject);
    request.end();
  });
}

test("a single node", async (t) => {
  const { node, dir, http: address, etcd } = await serveOne(t);
  const at = (place: string): string => `http://${address}${place}`;

  await t.test("answers health, metrics, status and the status page", async () => {
    assert.deepEqual(await (await fetch(at("/health"))).json(), { health: "true", reason: "" });
    assert.match(await (await fetch(at("/metrics"))).text(), /quorate_group_is_leader\{group="etcd"\} 1/);
    const status = (await (await fetch(at("/status"))).json()) as Record<string, unknown>;
    assert.deepEqual([status["name"], status["healthy"]], ["n1", true]);
    const cluster = (await (await fetch(at("/cluster"))).json()) as Record<string, unknown>;
    assert.equal(cluster["answeredBy"], "n1");
    const histories = (await (await fetch(at("/cluster/history"))).json()) as { events: { text: string }[] }[];
    assert.ok(histories[0]!.events.some(({ text }) => text === "started"));
    const types = {
      "/": "html",
      "/lab/status.css": "css",
      "/lab/status.js": "javascript",
      "/lab/icon.svg": "svg",
      "/lab": "html",
      "/lab/main.js": "javascript",
    };
    for (const [place, type] of Object.entries(types)) {
      const { headers } = await fetch(at(place), { method: "HEAD" });
      assert.ok(headers.get("content-type")?.includes(type));
      assert.match(headers.get("content-security-policy") ?? "", /default-src 'none'/);
      assert.equal(headers.get("access-control-allow-origin"), null);
    }
  });

  await t.test("rejects unknown paths, other methods and requests of other sites", async () => {
    const missing = await fetch(at("/nothing"));
    assert.equal(missing.status, 404);
    assert.match(JSON.stringify(await missing.json()), /\/nothing does not exist/);
    assert.equal((await fetch(at("/status"), { method: "POST" })).status, 405);
    assert.equal(await statusOf(address, { host: "evil.example:80" }), 403);
    assert.equal(await statusOf(address, { origin: "http://evil.example" }), 403);
  });

  await t.test("rejects a second node with the same directory", async (t) => {
    const second = await run(argumentsFor(dir));
    assert.equal(second.status, 1);
    assert.match(second.stderr, /^quorate: \S+ is in use by process \d+[^\n]+\n$/m);
    const foreign = temporaryDirectory(t);
    fs.mkdirSync(path.join(foreign, "n1"));
    fs.writeFileSync(path.join(foreign, "n1", "holiday.jpg"), "");
    const refused = await run(argumentsFor(foreign));
    assert.equal(refused.status, 1);
    assert.match(refused.stderr, /contains "holiday.jpg"/);
  });

  await t.test("stops on SIGTERM with status 0, and keeps its data", async (t) => {
    assert.equal((await ask("kv", "put", "kept", "yes", "--endpoints", etcd)).status, 0);
    node.child.kill("SIGTERM");
    assert.equal(await node.exited, 0);
    const again = await serveOne(t, dir);
    const compacted = await ask("kv", "compact", "--endpoints", again.etcd);
    assert.match(compacted.stdout, /^compacted to revision \d+\n$/);
    const kept = await ask("kv", "get", "kept", "--endpoints", again.etcd);
    assert.equal(kept.stdout, "yes\n");
    again.node.child.kill("SIGINT");
    assert.equal(await again.node.exited, 0);
  });
});

test("a node starts or joins only with the access flags of the data", async (t) => {
  const dir = temporaryDirectory(t);
  const tokens = path.join(dir, "tokens");
  fs.writeFileSync(tokens, `app ${"t".repeat(32)}\n`);
  const services = ["--services", "chubby"];
  const access = ["--chubby-tokens-file", tokens];
  const mayGrow = ["--cluster", "n1=127.0.0.1:0"];
  await ask("init", "--data-dir", path.join(dir, "n1"));
  const node = new Running(t, argumentsFor(dir, ...services, ...access, ...mayGrow));
  const address = addressIn(await node.line((each) => each.startsWith("n1 serves")), "http");
  await until(async () => (await fetch(`http://${address}/health`)).status === 200);
  await ask("members", "add", "n2", "--address", "127.0.0.1:9", "--endpoints", address);
  const second = ["--name", "n2", "--data-dir", path.join(dir, "n2"), "--peer-port", "9"];
  const [joining, open] = await Promise.all([
    run(["serve", ...second, "--join", `http://${address}`]),
    run(argumentsFor(dir, ...services)),
  ]);
  assert.match(joining.stderr, /--chubby-tokens-file is missing, and the cluster requires it/);
  assert.match(open.stderr, /--chubby-tokens-file is missing, and \S+kept-settings.json requires/);
});

test("tokens shut anonymous clients out of Chubby, unless the data had them under an earlier release", async (t) => {
  const dir = temporaryDirectory(t);
  const [tokens, token] = [path.join(dir, "tokens"), "t".repeat(32)];
  const flags = argumentsFor(dir, "--services", "chubby", "--chubby-tokens-file", tokens);
  const statusesWith = async (...more: readonly string[]): Promise<readonly number[]> => {
    const node = new Running(t, [...flags, ...more]);
    const address = addressIn(await node.line((each) => each.startsWith("n1 serves")), "http");
    const list = async (authorization: string): Promise<number> => {
      const headers = { authorization, "content-type": "application/json" };
      return (await fetch(`http://${address}/chubby/v1/list`, { method: "POST", headers, body: '{"path":"/"}' }))
        .status;
    };
    await until(async () => (await list(`Bearer ${token}`)) === 200);
    const statuses = [await list("none"), await list("Bearer wrong")];
    await node.terminate();
    return statuses;
  };
  fs.writeFileSync(tokens, `operator = ${token}\n`);
  assert.match((await run(flags)).stderr, /--chubby-tokens-file \S+: line 1 must have a name and its token/);
  fs.writeFileSync(tokens, `\uFEFFapp ${token}\r\n`);
  assert.deepEqual(await statusesWith(), [403, 403]);
  assert.deepEqual(await statusesWith("--chubby-anonymous", "allow"), [200, 200]);
  fs.writeFileSync(path.join(dir, "n1", "kept-settings.json"), '{"accessFlags":["--chubby-tokens-file"]}');
  assert.deepEqual(await statusesWith(), [200, 200]);
  assert.deepEqual(await statusesWith("--chubby-anonymous", "refuse"), [403, 403]);
  assert.deepEqual(await statusesWith(), [403, 403]);
});

test("a node with the chain of other settings says what to do", async (t) => {
  const dir = temporaryDirectory(t);
  const keyFile = path.join(temporaryDirectory(t), "key");
  fs.writeFileSync(keyFile, "1".padStart(64, "0"));
  const validator = "0x7e5f4552091a69125d5dfcb7b8c2659029395bdf";
  const chain = [
    "--services",
    "ethereum",
    "--validators",
    validator,
    "--validator-key-file",
    keyFile,
    "--fund-public-keys",
  ];
  await ask("init", "--data-dir", path.join(dir, "n1"));
  const node = new Running(t, argumentsFor(dir, ...chain));
  const address = addressIn(await node.line((each) => each.startsWith("n1 serves")), "http");
  await until(async () => {
    return (await ask("chain", "block", "1", "--endpoints", address)).status === 0;
  });
  node.child.kill("SIGTERM");
  await node.exited;
  const { status, stderr } = await run(argumentsFor(dir, ...chain, "--chain-id", "5", "--log-level", "silent"));
  assert.match(
    stderr,
    /^quorate: [^\n]+ other settings: [^\n]+ keep this directory and use another one\. [^\n]+ through a transition\n$/,
  );
  assert.equal(status, 1);
});

test("a node can be stopped after its directory was deleted", async (t) => {
  const { node, dir } = await serveOne(t);
  // An attempt fails if the node writes a file meanwhile.
  await until("the directory is deleted", () => {
    fs.rmSync(dir, { recursive: true, force: true });
    return true;
  });
  node.child.kill("SIGTERM");
  // The exit status depends on the error of the storage.
  assert.equal(typeof (await node.exited), "number");
});

test("each port can be set, and the error names one that is in use", async (t) => {
  const taken = net.createServer();
  await new Promise<void>((resolve) => taken.listen(0, "127.0.0.1", resolve));
  t.after(() => taken.close());
  const { port } = taken.address() as AddressInfo;
  const flags = ["--http-port", "--peer-port", "--etcd-port"];
  const attempts = flags.map((flag) => {
    const dir = temporaryDirectory(t);
    return run(argumentsFor(dir, flag, `${port}`, "--log-level", "silent"));
  });
  for (const { status, stderr } of await Promise.all(attempts)) {
    assert.equal(status, EXIT.transient);
    assert.match(
      stderr,
      new RegExp(`^quorate: cannot listen on 127.0.0.1:${port}: the port is in use: .*--port-base\n$`),
    );
  }
});

test("a node starts again without an answer to --join after its first start failed", async (t) => {
  const founder = await serveOne(t);
  const report = (await (await fetch(`http://${founder.http}/status`)).json()) as NodeReport;
  // A real cluster refuses to add a member at port 0, so we fake the status report of a cluster that has added n2.
  const [first] = report.members;
  const members = [...report.members, { ...first, name: "n2", peer: "127.0.0.1:0" }];
  const contact = http.createServer((_, response) => {
    response.end(JSON.stringify({ ...report, members }));
  });
  await new Promise<void>((resolve) => contact.listen(0, "127.0.0.1", resolve));
  t.after(() => contact.close());
  const { port } = contact.address() as AddressInfo;

  const dataDir = path.join(temporaryDirectory(t), "n2");
  const flags = ["serve", "--name", "n2", "--data-dir", dataDir, "--port-base", "0"];
  const joining = ["--join", `http://127.0.0.1:${port}`, "--etcd-port", `${port}`];
  const failed = await run([...flags, ...joining]);
  assert.match(failed.stderr, /the port is in use: .*\n$/);
  assert.equal(failed.status, EXIT.transient);
  contact.close();
  await new Running(t, [...flags, "--join", `http://127.0.0.1:${port}`]).line((line) => line.startsWith("n2 serves"));
});

test("a node does not listen beyond this machine without TLS", async (t) => {
  const { status, stderr } = await run(argumentsFor(temporaryDirectory(t), "--host", "0.0.0.0"));
  assert.equal(status, 1);
  assert.match(stderr, /^quorate: --host is 0\.0\.0\.0, [^\n]+--insecure[^\n]+\n$/);
});

test("a node that has stopped because of a bug may be started again, a rejected one may not", () => {
  const stopped = (cause: Error): ServerError => {
    return new ServerError({ code: "node", node: "n1", reason: "stopped itself" }, cause);
  };
  assert.ok(isRecoverable(stopped(new TypeError("a bug"))));
  const refused = { code: "refused", peer: "n2", reason: "" } as const;
  assert.ok(!isRecoverable(stopped(new HostError(refused))));
});

test("the unit file restarts a node after every transient failure, and after no other", () => {
  const unit = fs.readFileSync(new URL("../../../deploy/quorate.service", import.meta.url), "utf8");
  const setting = (name: string): string => new RegExp(`^${name}=(.*)$`, "m").exec(unit)?.[1] ?? "";
  assert.equal(setting("Restart"), "on-failure");
  assert.equal(setting("StartLimitIntervalSec"), "0", "systemd does not give up");
  assert.deepEqual(setting("RestartPreventExitStatus"), `${EXIT.failed} ${EXIT.usage}`);
});

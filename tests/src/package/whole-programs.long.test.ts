/**
 * Runs the whole program of each task page as it is printed, from the packed package. Each must do its work, and then
 * exit with status 0 on SIGTERM. The programs that need a database are in `examples.long.test.ts` and
 * `sqlite.clients.test.ts`, and those that need a browser are in `tabs.clients.test.ts`.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { Agent, createServer, type IncomingMessage, request } from "node:http";
import { connect, type Socket } from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { after, before, test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program, type Variables } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import type { Quorate } from "quorate";
import { Doc, SharedText } from "quorate/crdt";
import { DocumentClient, SharedDocument } from "quorate/documents";
import { Cluster } from "quorate/testing";
import { io } from "socket.io-client";

import { codeOf, filesOf } from "./documented-code.ts";
import { COMMAND_MS, InstalledPackage, ROOT } from "./installed-package.ts";

const installed = new InstalledPackage();
let cluster: Cluster;
let q: Quorate;

before(async () => {
  await installed.install();
  for (const name of ["socket.io", "socket.io-adapter"]) {
    fs.symlinkSync(path.join(ROOT, "node_modules", name), path.join(installed.directory, "node_modules", name));
  }
  cluster = await Cluster.start({ nodes: 1 });
  q = cluster.connect();
});
after(async () => {
  await cluster.close();
  installed.remove();
});

/** A running program, with a loopback address of its own. */
class Instance extends Program {
  readonly url: string;

  constructor(t: TestContext, code: string, variables: Variables) {
    const { HOST = ownAddress() } = variables;
    const all = { QUORATE_ENDPOINTS: cluster.endpoints.join(","), ...variables, HOST };
    super(process.execPath, [installed.write(`${HOST}.ts`, code)], all, { cwd: installed.directory });
    this.url = `http://${HOST}:3000`;
    atEnd(t, () => this.killed());
  }

  /** Sends a request, and returns the answer's status and text. */
  async ask(method: string, route = "/", body?: string): Promise<string> {
    const response = await fetch(this.url + route, body === undefined ? { method } : { method, body });
    return `${response.status} ${await response.text()}`.trim();
  }

  /** Opens a connection, sends `bytes`, and then neither reads nor writes, like a client that has gone to sleep. */
  async connectAsleep(t: TestContext, bytes = ""): Promise<Socket> {
    const socket = connect(3000, new URL(this.url).hostname).on("error", () => {});
    atEnd(t, () => socket.destroy());
    await once(socket, "connect");
    if (bytes !== "") socket.write(bytes);
    if (bytes !== "") await once(socket, "readable");
    return socket;
  }

  /** Opens a stream of server-sent events, and returns a function that gives the last event so far. */
  async listen(headers: Record<string, string> = {}, signal?: AbortSignal): Promise<() => string | undefined> {
    const { body } = await fetch(this.url, { headers, signal: signal ?? null });
    let received = "";
    const write = (chunk: Uint8Array) => void (received += Buffer.from(chunk).toString());
    // The stream breaks when the program stops.
    body!.pipeTo(new WritableStream({ write })).catch(() => {});
    return () => received.split("\n\n").at(-2);
  }

  async stop(): Promise<void> {
    assert.equal(await this.terminate(), 0, this.stderr);
  }
}

/** Returns the whole program of a page in `docs/guides`. */
function programOf(page: string): string {
  const files = filesOf(`docs/guides/${page}.md`);
  // The lock's page has an earlier file, which needs a database.
  return files.get("invoices.ts") ?? [...files.values()][0]!;
}

async function start(t: TestContext, page: string, variables: Variables = {}): Promise<Instance> {
  const instance = new Instance(t, programOf(page), variables);
  await instance.prints(/listening|registered|cleaned up/, COMMAND_MS);
  return instance;
}

/** Starts two instances that form a mesh. */
async function startMesh(t: TestContext, page: string, variables: Variables = {}): Promise<[Instance, Instance]> {
  const MESH_SEEDS = `${ownAddress()}:7946`;
  const first = await start(t, page, { ...variables, MESH_SEEDS, MESH_LISTEN: MESH_SEEDS });
  return [first, await start(t, page, { ...variables, MESH_SEEDS, MESH_LISTEN: `${ownAddress()}:7946` })];
}

/** Starts a server that stands for another service of the reader's, and returns its URL. */
async function serve(
  t: TestContext,
  answer: (body: string) => Promise<[status: number, text: string]>,
): Promise<string> {
  const host = ownAddress();
  const server = createServer((incoming, response) => {
    void text(incoming)
      .then(answer)
      .then(([status, body]) => response.writeHead(status).end(body));
  });
  await once(server.listen(4000, host), "listening");
  atEnd(t, () => server.close().closeAllConnections());
  return `http://${host}:4000`;
}

test("the lock's service numbers its invoices, and answers a request that waits for the lock during SIGTERM", async (t) => {
  const service = await start(t, "distributed-lock");
  assert.equal(await service.ask("POST"), "200 invoice 1");
  const { answer } = await q.lock("invoices", async () => {
    const answer = fetch(service.url, { method: "POST", headers: { connection: "close" } });
    await until("the request waits", async () => (await q.locks("invoices"))[0]?.waiting === 1);
    service.signal("SIGTERM");
    await until("the port is closed", () =>
      fetch(service.url).then(
        () => false,
        () => true,
      ),
    );
    service.signal("SIGTERM"); // npm passes on its own copy of a signal.
    return { answer };
  });
  assert.equal(await (await answer).text(), "invoice 2\n");
  assert.equal(await service.ended(), 0, service.stderr);
});

test("on Ctrl-C, the invoice service closes a connection that stays busy after its next answer", async (t) => {
  const service = await start(t, "distributed-lock");
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const post = async (): Promise<string | undefined> => {
    const [response] = (await once(request(service.url, { method: "POST", agent }).end(), "response")) as [
      IncomingMessage,
    ];
    await text(response);
    return response.headers.connection;
  };
  const { answers } = await q.lock("invoices", async () => {
    const answers = Promise.all([post(), post()]);
    await until("the first request waits", async () => (await q.locks("invoices"))[0]?.waiting === 1);
    service.signal("SIGINT");
    await until("the port is closed", () =>
      service.ask("GET").then(
        () => false,
        () => true,
      ),
    );
    return { answers };
  });
  assert.deepEqual(await answers, ["keep-alive", "close"]);
  assert.equal(await service.ended(), 0, service.stderr);
});

test("an invoice service that was frozen with the lock does not set the counter back", async (t) => {
  const code = programOf("distributed-lock")
    .replace("+ 1;", '+ 1; console.log("frozen"); process.kill(process.pid, "SIGSTOP");')
    .replace("timeoutMs: 5000", "ttlMs: 2000");
  const service = new Instance(t, code, {});
  await service.prints(/listening/, COMMAND_MS);
  const answer = service.ask("POST");
  await service.prints(/frozen/);
  await q.lock("invoices", (lock) => lock.put("last-invoice", "100"));
  service.resume();
  assert.equal(await answer, "503");
  await service.stop();
  assert.equal(await q.get("last-invoice"), "100");
});

test("the leader sends the mails of all instances, and hands over on SIGTERM", async (t) => {
  // With this lease, only a handover lets the second instance lead before the test gives up.
  const variables = { LEADER_TTL_MS: "3600000" };
  const first = await start(t, "leader-election", variables);
  await first.prints(/I am the leader/);
  const second = await start(t, "leader-election", variables);
  const third = await start(t, "leader-election", variables);
  assert.equal(await second.ask("POST", "/", "Hello"), "202");
  await first.prints(/sending Hello/);
  await third.stop();
  await first.stop();
  assert.match(first.stdout, /I am no longer the leader/);
  await second.prints(/I am the leader/);
  await second.stop();
});

test("a mail that cannot be sent does not hold up the others", async (t) => {
  await q.put("outbox/1", "bad");
  await q.put("outbox/2", "good");
  const code = programOf("leader-election").replace("// Call your", 'if (mail === "bad") throw new Error(mail); //');
  const mailer = new Instance(t, code, {});
  await mailer.prints(/sending good/, COMMAND_MS);
  await mailer.stop();
  assert.equal(await q.get("outbox/1"), "bad");
  await q.delete("outbox/1");
});

test("no guide stops listening for a signal, because a second one would cut its shutdown short", () => {
  for (const page of fs.readdirSync(path.join(ROOT, "docs/guides")).filter((file) => file.endsWith(".md"))) {
    assert.doesNotMatch(codeOf(`docs/guides/${page}`).join(""), /once\((process, )?"SIG/, page);
  }
});

test("the mailer exits on SIGTERM even if its leader hangs, and does not hand over then", async (t) => {
  // Without its last line, the program shows that neither the client nor the listener keeps the process alive.
  const code = programOf("leader-election")
    .replace("await sleep(1000)", "await new Promise(() => {})")
    .replace("15_000", "50")
    .replace("process.exit();", "");
  const mailer = new Instance(t, code, {});
  await mailer.prints(/I am the leader/, COMMAND_MS);
  await mailer.stop();
  assert.equal((await q.locks("mailer")).length, 1);
});

test("the cron job deletes only the expired carts", async (t) => {
  await q.put("carts/old", "1");
  await q.put("carts/new", String(Number.MAX_SAFE_INTEGER));
  const worker = await start(t, "cron-job", { CLEANUP_CRON: "* * * * * *" });
  assert.deepEqual(
    (await q.list({ prefix: "carts/" })).map(({ key }) => key),
    ["carts/new"],
  );
  await worker.stop();
});

test("the cron job keeps a cart that is renewed after the list was read", async (t) => {
  await q.put("carts/renewed", "1");
  const code = programOf("cron-job").replace("// Look again", 'await q.put(key, "Infinity"); //');
  const worker = new Instance(t, code, { CLEANUP_CRON: "* * * * * *" });
  await worker.prints(/cleaned up/, COMMAND_MS);
  await worker.stop();
  assert.equal(await q.get("carts/renewed"), "Infinity");
});

test("the semaphore's gateway holds a permit while it asks the slow service", async (t) => {
  const REPORT_URL = await serve(t, async () => [200, `${(await q.locks("reports"))[0]?.holders.length} held`]);
  const gateway = await start(t, "semaphore", { REPORT_URL });
  assert.equal(await gateway.ask("GET"), "200 1 held");
  await gateway.stop();
});

test("the semaphore's gateway gives up a request that hangs, with its permit", async (t) => {
  const REPORT_URL = await serve(t, () => new Promise(() => {}));
  const gateway = await start(t, "semaphore", { REPORT_URL, REPORT_TIMEOUT_MS: "50" });
  assert.equal(await gateway.ask("GET"), "500");
  assert.deepEqual(await q.locks("reports"), []);
  await gateway.stop();
});

test("a service is listed at an address that answers, until it stops", async (t) => {
  const service = await start(t, "service-discovery");
  assert.deepEqual((await q.discover("payments")).addresses, [service.url]);
  assert.equal(await service.ask("GET"), "200 paid");
  await service.stop();
  assert.deepEqual((await q.discover("payments")).addresses, []);
});

test("the shop follows its flag", async (t) => {
  const shop = await start(t, "feature-flags");
  assert.equal(await shop.ask("GET"), "200 old checkout");
  await q.put("flags/new-checkout", "on");
  await shop.prints(/new-checkout is now on/);
  assert.equal(await shop.ask("GET"), "200 new checkout");
  await shop.stop();
});

test("a username goes to the first account that claims it", async (t) => {
  const service = await start(t, "key-value-store");
  for (const [route, status] of [
    ["/ada/7", "200"],
    ["/ada/8", "409"],
    ["/ada/7", "200"],
    ["/ada", "400"],
  ]) {
    assert.equal(await service.ask("PUT", route), status);
  }
  await service.stop();
});

test("the rate limit holds across instances", async (t) => {
  const [first, second] = await startMesh(t, "rate-limiting", { LIMIT: "1", WINDOW_MS: "3600000" });
  assert.equal(await first.ask("GET"), "200 hello");
  await first.stop();
  const refusal = await fetch(second.url);
  assert.equal(refusal.status, 429);
  assert.match(refusal.headers.get("Retry-After")!, /^3\d\d\d$/);
  await second.stop();
});

test("users see each other across instances, until their instance stops", async (t) => {
  const [first, second] = await startMesh(t, "presence");
  const seenByAda = await first.listen({ "X-User": "ada" });
  await second.listen({ "X-User": "bob" });
  await until(() => seenByAda() === 'data: ["ada","bob"]');
  await second.stop();
  await until(() => seenByAda() === 'data: ["ada"]');
  await first.stop();
});

test("a user stays online until their last tab closes", async (t) => {
  const MESH_SEEDS = `${ownAddress()}:7946`;
  const server = await start(t, "presence", { MESH_SEEDS, MESH_LISTEN: MESH_SEEDS });
  const seenByAda = await server.listen({ "X-User": "ada" });
  const tabs = new AbortController();
  for (const user of ["ada", "bob"]) await server.listen({ "X-User": user }, tabs.signal);
  await until(() => seenByAda() === 'data: ["ada","bob"]');
  tabs.abort();
  await until(() => seenByAda()?.includes("bob") === false);
  await server.listen({ "X-User": "cid" });
  await until(() => seenByAda() === 'data: ["ada","cid"]');
});

test("an announcement reaches the listeners of another instance", async (t) => {
  const [first, second] = await startMesh(t, "publish-subscribe");
  const heard = await first.listen();
  assert.equal(await second.ask("POST", "/", "x".repeat(600_000)), "413");
  assert.equal(await second.ask("POST", "/", "Hello"), "202");
  await until(() => heard() === 'data: "Hello"');

  // A listener that does not read is disconnected, and its stream ends once it reads again.
  const sleeper = await second.connectAsleep(t, "GET / HTTP/1.1\r\nHost: site\r\n\r\n");
  await first.stop();
  for (let i = 0; i < 60; i++) assert.equal(await second.ask("POST", "/", "x".repeat(400_000)), "202");
  sleeper.resume();
  await until(() => sleeper.closed);
  await second.stop();
});

test("a Socket.IO broadcast reaches the clients of another instance", async (t) => {
  const instances = await startMesh(t, "socket-io");
  const [ada, bob] = instances.map(({ url }) => io(url, { transports: ["websocket"] }));
  atEnd(t, () => [ada!.close(), bob!.close()]);
  const heard: string[] = [];
  bob!.on("said", (line: string) => heard.push(line));
  await until(() => bob!.connected);
  ada!.emit("say", "Hello");
  await until(() => heard.includes("Hello"));
  assert.equal(await instances[0].ask("GET", "/health"), "404");
  await instances[0].connectAsleep(t);
  for (const instance of instances) await instance.stop();
});

function soleMember(t: TestContext): Variables {
  const HOST = ownAddress();
  return { HOST, INSTANCE: "n1", DATA_DIR: temporaryDirectory(t), MEMBERS: JSON.stringify({ n1: `${HOST}:7501` }) };
}

test("an instance without its list of members founds no cluster of its own", async (t) => {
  for (const page of ["replicated-state", "documents"]) {
    const instance = new Instance(t, programOf(page), { INSTANCE: "n2", ACCESS_URL: "unused" });
    assert.equal(await instance.ended(), 1);
    assert.match(instance.stderr, /set INSTANCE and MEMBERS/);
  }
});

test("a seat is sold once, also after a restart", async (t) => {
  const variables = soleMember(t);
  for (const [guest, status] of [
    ["Ada", "200"],
    ["Bob", "409"],
  ]) {
    const service = await start(t, "replicated-state", variables);
    assert.equal(await service.ask("PUT", `/12A/${guest}`), status);
    await service.stop();
  }
});

test("the server for documents stores the edits of a user whom the application admits", async (t) => {
  const grant = JSON.stringify({ user: "ann", access: "write" });
  const statuses: Record<string, number> = { secret: 200, expired: 401, stranger: 403 };
  const ACCESS_URL = await serve(t, async (body) => [statuses[JSON.parse(body).token]!, grant]);
  const server = await start(t, "documents", { ACCESS_URL, ...soleMember(t) });
  const doc = new Doc({ client: 1 });
  const notes = new SharedDocument({ endpoints: [server.url], name: "notes", doc, token: "secret" });
  atEnd(t, () => notes.close());
  doc.root("body", SharedText).insert(0, "Hello");
  await until(() => notes.status === "open" && notes.isStored);
  for (const token of ["expired", "stranger"]) {
    const reading = new DocumentClient({ endpoints: [server.url], token }).text("notes");
    await assert.rejects(reading, { code: "refused" });
  }
  await server.stop();
});

/**
 * Checks docs/reference/conventions.md on every public object: unknown options, `signal` and `timeoutMs`, the two kinds
 * of error, `close`, and how the application's functions are called. `exports.test.ts` fails if a public call is
 * missing from the tables below.
 *
 * This file imports only the package, Node and call-checks.fixture.ts, so that it can also run in a folder where the
 * packed package is installed.
 */

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { EventEmitter, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import os from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";

import { connect, type Lock } from "quorate";
import { Cells, Chubby } from "quorate/chubby";
import { open } from "quorate/consensus";
import { Doc, SharedText } from "quorate/crdt";
import { DocumentClient, SharedDocument } from "quorate/documents";
import { Mesh } from "quorate/mesh";
import { Documents, Node } from "quorate/node";
import { type Context, json, memoryStorage, run, type Vocabulary } from "quorate/process";
import { createAdapter } from "quorate/socket.io";
import { Cluster, simulate } from "quorate/testing";
import { Transactions } from "quorate/transactions";

import { checkOptions, checkWait, failsAs } from "./call-checks.fixture.ts";

const logger = { debug() {}, info() {}, warn() {}, error() {} };
const machine = { apply: (_command: number) => 0, snapshot: () => [], restore: async () => {} };
/** A process that never answers a request. */
const silent = { onStart() {}, onMessage() {}, onTimer() {}, onRequest() {} };
const work = (): void => {};

let cluster: Cluster, directory: string;
/** Undoes what the current test has done, in reverse order. */
const cleanups: (() => unknown)[] = [];

const http = (): string[] => [cluster.address("n1", "http")];
const place = () => ({ name: "a", dataDir: mkdtempSync(path.join(directory, "member-")), logger });
const alone = () => ({ name: "a", members: { a: "127.0.0.1:0" }, logger });

/** The calls that open something. Each gets the options under test on top of valid ones. */
const OPENERS = {
  connect: (options: object) => connect(cluster.endpoints, { logger, ...options }),
  "Chubby.constructor": (options: object) => new Chubby({ endpoints: http(), logger, ...options }),
  "Cluster.start": (options: object) => Cluster.start({ nodes: 1, ...options }),
  "DocumentClient.constructor": (options: object) => new DocumentClient({ endpoints: http(), ...options }),
  "Documents.start": (options: object) => Documents.start({ ...place(), authenticate: () => undefined, ...options }),
  "Mesh.join": (options: object) => Mesh.join({ name: "a", listen: "127.0.0.1:0", logger, ...options }),
  "Node.constructor": (options: object) => new Node({ ...place(), ...options }),
  open: (options: object) => open({ ...place(), ...alone(), machine, ...options }),
  run: (options: object) => run({ ...alone(), process: silent, codecs: { messages: json() }, ...options }),
  "SharedDocument.constructor": (options: object) =>
    new SharedDocument({ endpoints: http(), name: "a", doc: new Doc({ client: 1 }), logger, ...options }),
  simulate: (options: object) => simulate({ seeds: 1, ...options }, work),
  // The node stands in for a database, because it answers nothing while it is paused.
  "Transactions.constructor": (options: object) =>
    new Transactions({ participants: { shop: `postgres://app@${http()[0]}/shop` }, logger, ...options }),
};

interface Closable extends AsyncDisposable {
  close(options?: object): Promise<void>;
}

type Calls<T> = Readonly<Record<string, (object: T, options: object) => Promise<unknown>>>;

interface Row<T> {
  readonly open: () => T | Promise<T>;
  /** The calls that wait. Each gets the options under test. */
  readonly calls?: Calls<T>;
  /** Makes all `calls` wait for ever. By default, the cluster is paused for that. */
  readonly stall?: (object: T) => unknown;
  /**
   * Calls that take the same options, but that this test cannot make wait. Only their checks of the options are tested.
   */
  readonly promptCalls?: Calls<T>;
  /** Whether the object lasts only as long as a function of the application runs, or is closed with its owner. */
  readonly hasNoClose?: true;
}

const row = <T>(given: Row<T>): Row<unknown> => given as Row<unknown>;
let lastTurn: Promise<unknown> = Promise.resolve();
/** Makes a call after the earlier ones, because a file's handle refuses a second call for its lock. */
function inTurn(call: () => Promise<unknown>): Promise<unknown> {
  return (lastTurn = lastTurn.then(call, call));
}
const client = () => kept(OPENERS.connect({}));
const cell = () => kept(OPENERS["Chubby.constructor"]({}));

/** The public objects, by the names of their types. */
const OBJECTS: Readonly<Record<string, Row<unknown>>> = {
  Quorate: row({
    open: client,
    calls: {
      get: (q, options) => q.get("a", options),
      list: (q, options) => q.list({ prefix: "a" }, options),
      put: (q, options) => q.put("a", "1", options),
      delete: (q, options) => q.delete("a", options),
      txn: (q, options) => q.txn((tx) => tx.get("a"), options),
      watch: (q, options) => q.watch("a", options),
      live: (q, options) => q.live("a", work, options),
      lease: (q, options) => q.lease(options),
      lock: (q, options) => q.lock("a", work, options),
      tryLock: (q, options) => q.tryLock("a", work, options),
      acquire: (q, options) => q.acquire("a", options),
      retireJob: (q, options) => q.retireJob("a", options),
      semaphore: (q, options) => q.semaphore("a", 2, work, options),
      lead: (q, options) => q.lead("a", work, options),
      register: (q, options) => q.register("a", "here", options),
      discover: (q, options) => q.discover("a", work, options),
      locks: (q, options) => q.locks("a", options),
      jobs: (q, options) => q.jobs("a", options),
      breakLock: (q, options) => q.breakLock("a", options),
      members: (q, options) => q.members(options),
    },
  }),
  Lease: row({ open: () => client().lease(), calls: { put: (lease, options) => lease.put("b", "1", options) } }),
  Lock: row({
    open: () => during<Lock>((hold) => client().lock("b", hold)),
    calls: {
      put: (lock, options) => lock.put("a", "1", options),
      delete: (lock, options) => lock.delete("a", options),
      txn: (lock, options) => lock.txn((tx) => tx.get("a"), options),
    },
    hasNoClose: true,
  }),
  LockHandle: row({ open: () => client().acquire("c") }),
  Schedules: row({
    open: () => client().schedules("a"),
    calls: {
      set: (group, options) => group.set("a", 1000, options),
      pause: (group, options) => group.pause("a", options),
      resume: (group, options) => group.resume("a", options),
      trigger: (group, options) => group.trigger("a", options),
      delete: (group, options) => group.delete("a", options),
      get: (group, options) => group.get("a", options),
      list: (group, options) => group.list(options),
    },
    hasNoClose: true,
  }),
  Discovery: row({ open: () => client().discover("a") }),
  LiveMap: row({ open: () => client().live("a") }),
  Registration: row({ open: () => client().register("a", "here") }),
  Watch: row({ open: () => client().watch("a") }),

  Chubby: row({
    open: cell,
    calls: {
      connect: (chubby, options) => chubby.connect(options),
      read: (chubby, options) => chubby.read("/a", options),
      list: (chubby, options) => chubby.list("/", options),
      lockStatus: (chubby, options) => chubby.lockStatus("/a", options),
      check: (chubby, options) => chubby.check("x", options),
      open: (chubby, options) => chubby.open("/a", options),
      lock: (chubby, options) => chubby.lock("/a", options),
    },
  }),
  Cells: row({
    open: () => new Cells({ eu: cell() }),
    calls: {
      read: (cells, options) => cells.read("/ls/eu/a", options),
      list: (cells, options) => cells.list("/ls/eu/", options),
      open: (cells, options) => cells.open("/ls/eu/a", options),
      lock: (cells, options) => cells.lock("/ls/eu/a", options),
    },
  }),
  OpenFile: row({
    open: () => cell().open("/b", { create: "may" }),
    calls: {
      read: (file, options) => file.read(options),
      write: (file, options) => file.write("1", options),
      setAcl: (file, options) => file.setAcl({ read: "", write: "", change: "" }, options),
      delete: (file, options) => file.delete(options),
      acquire: (file, options) => inTurn(() => file.acquire(options)),
      tryAcquire: (file, options) => inTurn(() => file.tryAcquire(options)),
      release: (file, options) => file.release(options),
      setSequencer: (file, options) => file.setSequencer("x", options),
    },
  }),
  HeldLock: row({ open: () => cell().lock("/d"), promptCalls: { release: (lock, options) => lock.release(options) } }),
  "the holder of a HeldLock": row({
    open: async (chubby = cell()) => ({ chubby, lock: await chubby.lock("/c", { create: "may" }) }),
    calls: { "Chubby.writeAsHolder": ({ chubby, lock }, options) => chubby.writeAsHolder(lock, "/c", "1", options) },
    hasNoClose: true,
  }),

  Transactions: row({
    open: () => OPENERS["Transactions.constructor"]({}),
    calls: {
      run: (transactions, options) => transactions.run(async () => {}, options),
      outcome: (transactions, options) => transactions.outcome("q.ledger001.1.a.shop", options),
      visible: (transactions, options) => transactions.visible("q.ledger001.1.a.shop", options),
    },
  }),

  DocumentClient: row({
    open: () => OPENERS["DocumentClient.constructor"]({}),
    calls: {
      "DocumentContent.read": (content, options) => content.read("a", options),
      "DocumentContent.json": (content, options) => content.json("a", options),
      "DocumentContent.text": (content, options) => content.text("a", options),
      "DocumentContent.versions": (content, options) => content.versions("a", options),
      "DocumentContent.apply": (content, options) => content.apply("a", Uint8Array.of(0, 0), options),
      "DocumentContent.edit": (content, options) => content.edit("a", (json) => json, options),
      "DocumentContent.write": (content, options) => content.write("a", { text: "a" }, options),
    },
  }),
  SharedDocument: row({ open: () => OPENERS["SharedDocument.constructor"]({}) }),
  Documents: row({
    open: () => lastOfTwo((options) => Documents.start({ ...options, authenticate: () => undefined })),
    calls: {
      keep: (documents, options) => documents.keep("a", "label", options),
      restore: (documents, options) => documents.restore("a", 1, options),
      removeVersion: (documents, options) => documents.removeVersion("a", 1, options),
      delete: (documents, options) => documents.delete("a", options),
      replace: (documents, options) => documents.replace("a", {}, options),
      revoke: (documents, options) => documents.revoke("ada", options),
      async moveTo(documents, options) {
        await using target = await OPENERS["Documents.start"]({});
        await documents.moveTo(target, options);
      },
    },
    promptCalls: {
      users: (documents, options) => documents.users("a", options),
      undelivered: (documents, options) => documents.undelivered(options),
    },
    stall: work,
  }),

  RunningReplica: row({
    open: async () => OPENERS.open({ members: await twoMembers() }),
    calls: {
      execute: (replica, options) => replica.execute(1, options),
      read: (replica, options) => replica.read(work, options),
      addMember: (replica, options) => replica.addMember("c", "127.0.0.1:1", options),
      updateMember: (replica, options) => replica.updateMember("b", { isVoter: false, ...options }),
      snapshot: (replica, options) => replica.snapshot(options),
      backup: (replica, options) => replica.backup(options),
      removeMember: (replica, options) => replica.removeMember("b", options),
      transferLeadership: (replica, options) => replica.transferLeadership("b", options),
    },
    stall: work,
  }),
  RunningProcess: row({
    open: () => OPENERS.run({}),
    calls: { request: (member, options) => member.request({}, options) },
    stall: work,
  }),
  Node: row({
    open: () => OPENERS["Node.constructor"]({}),
    promptCalls: { start: (node, options) => node.start(options) },
  }),
  Replicated: row({
    async open() {
      const { counter } = await lastOfTwo(async (options) => {
        const node = new Node(options);
        const counter = node.replicate("counter", { initial: {}, apply: (_state, _command: number) => 0 });
        await node.start();
        return Object.assign(node, { counter });
      });
      return counter;
    },
    calls: {
      execute: (counter, options) => counter.execute(1, options),
      read: (counter, options) => counter.read(options),
    },
    stall: work,
    hasNoClose: true,
  }),
  Mesh: row({
    open: () => OPENERS["Mesh.join"]({}),
    calls: { replicated: (mesh, options) => mesh.replicated(2, options) },
    stall: (mesh) => mesh.counter("a").increment(),
  }),
  Cluster: row({
    open: () => OPENERS["Cluster.start"]({}),
    promptCalls: {
      leader: (own, options) => own.leader(options),
      crash: (own, options) => own.crash("n1", options),
      restart: (own, options) => own.restart("n1", options),
      pause: (own, options) => own.pause("n1", options),
      cut: (own, options) => own.cut("n1", options),
      isolate: async (own, options) => own.isolate(own.connect(), options),
      stallDisk: (own, options) => own.stallDisk("n1", options),
      fillDisk: (own, options) => own.fillDisk("n1", options),
      heal: (own, options) => own.heal(options),
    },
  }),
};

/** Creates the application's functions for a row of {@link CALLBACKS}, each with a name of its own. */
interface Probes {
  /** Returns a function that must run in the caller's context. */
  readonly awaited: (name: string) => () => unknown;
  /** Returns a function that must run in an empty context. */
  readonly hook: (name: string) => () => unknown;
  /** Returns a function that must run in an empty context, and that throws. Its error must reach `logger`. */
  readonly listener: (name: string) => () => unknown;
  readonly logger: typeof logger;
}

/** Each row opens an object and makes it call the application's functions, all within one caller's async context. */
const CALLBACKS: Readonly<Record<string, (probes: Probes) => Promise<unknown>>> = {
  async Quorate({ awaited, hook, listener, logger: log }) {
    const q = kept(OPENERS.connect({ logger: log }));
    q.onState(listener("onState"));
    void q.every("job", 3_600_000, listener("every"));
    void q.share("share", ["a"], listener("share"));
    void q.schedules("group").run(listener("a stored schedule"));
    await q.schedules("group").set("a", 100);
    await Promise.all([q.live("live/", listener("live")), q.discover("web", listener("discover"))]);
    await Promise.all([q.put("live/a", "1"), q.register("web", "here"), q.txn(awaited("txn"))]);
    await Promise.all([q.lock("e", awaited("lock")), q.lead("f", awaited("lead"))]);
    await q.lock("e", ({ signal }) => signal.addEventListener("abort", hook("a lock's signal")));
    await using lease = await q.lease();
    lease.signal.addEventListener("abort", hook("a lease's signal"));
  },
  async Chubby({ hook, listener, logger: log }) {
    const chubby = kept(OPENERS["Chubby.constructor"]({ logger: log }));
    const file = await chubby.open("/e", { create: "may", interests: ["contents"], onEvent: listener("onEvent") });
    await file.write("1");
    await using lock = await file.acquire();
    lock.signal.addEventListener("abort", hook("signal"));
  },
  async Mesh({ listener, logger: log }) {
    const mesh = kept(await OPENERS["Mesh.join"]({ logger: log }));
    mesh.on("change", listener("on")).once("change", listener("once")).subscribe("a", listener("subscribe"));
    mesh.counter("a").increment();
    mesh.publish("a", 1);
  },
  async RunningReplica({ awaited, hook, listener, logger: log }) {
    const [memory, write] = [memoryStorage(), hook("storage")];
    const storage = { ...memory, write: (at: number, block: Uint8Array) => write() ?? memory.write(at, block) };
    const transport = { open: hook("transport"), send: work, close: work };
    const own = { machine: { ...machine, apply: hook("apply") }, dataDir: undefined, storage, transport };
    const replica = kept(await OPENERS.open({ ...own, logger: log }));
    replica.on("applied", listener("applied"));
    await replica.execute(1);
    await replica.read(awaited("read"));
  },
  async RunningProcess({ hook, listener, logger: log }) {
    const handler = hook("onRequest");
    const onRequest = (ctx: Context<Vocabulary>, id: number): void => {
      ctx.output(ctx.note(handler()));
      ctx.reply(id, 1);
    };
    const own = { process: { ...silent, onRequest }, onOutput: hook("onOutput"), onNote: listener("onNote") };
    await kept(await OPENERS.run({ ...own, logger: log })).request({});
  },
  async Replicated({ awaited, hook, listener, logger: log }) {
    const [node, apply] = [kept(OPENERS["Node.constructor"]({ logger: log })), hook("apply")];
    const counter = node.replicate("a", { initial: { n: 0 }, apply: (state, n: number) => apply() ?? (state.n += n) });
    counter.on("change", listener("change"));
    await node.start();
    await counter.execute(1);
    await counter.read(awaited("read"));
  },
  async Documents({ hook }) {
    const hooks = { load: hook("load"), change: hook("change"), flags: { documentsChangeMs: 1 } };
    await kept(await OPENERS["Documents.start"](hooks))
      .content("ada")
      .write("a", { text: "a" });
  },
  async SharedDocument({ hook, listener, logger: log }) {
    await kept(OPENERS["DocumentClient.constructor"]({})).write("b", { text: "a" });
    const [doc, token] = [new Doc({ client: 1 }), hook("token")];
    doc.root("text", SharedText).observe(listener("an observer"));
    const own = { name: "b", doc, token: () => token() ?? "", onChange: listener("onChange"), logger: log };
    const shared = kept(OPENERS["SharedDocument.constructor"](own));
    shared.awareness.on("change", listener("awareness"));
    shared.awareness.setLocalState({ name: "Ada" });
  },
};

/** The names of all calls that {@link testConventions} checks, such as `Quorate.put`. */
export const CHECKED_CALLS: readonly string[] = [
  ...Object.keys(OPENERS),
  "Self.call",
  "SimulatedCluster.leader",
  ...Object.entries(OBJECTS).flatMap(([type, { calls, promptCalls, hasNoClose }]) =>
    [...Object.keys({ ...calls, ...promptCalls }), ...(hasNoClose ? [] : ["close"])].map((call) =>
      call.includes(".") ? call : `${type}.${call}`,
    ),
  ),
];

/** Registers the tests. */
export function testConventions(): void {
  before(async () => {
    directory = mkdtempSync(path.join(os.tmpdir(), "quorate-conventions-"));
    const services = ["etcd", "chubby", "documents"];
    cluster = await Cluster.start({ nodes: 1, services });
  });
  after(async () => {
    await cluster.close();
    rmSync(directory, { recursive: true });
  });
  for (const [name, opener] of Object.entries(OPENERS)) {
    void test(`${name} checks its options`, async () => {
      if (!/^connect$|constructor$/.test(name)) await checkOptions(name, opener as () => Promise<unknown>);
      else assert.throws(() => opener({ bogus: 1 }), { name: "TypeError", message: /^bogus is not an option/ });
    });
  }
  void test("the calls within a simulation check their options", () =>
    simulate({ seeds: 1, faults: [] }, async ({ cluster: simulated, host }) => {
      await checkOptions("leader", (options) => simulated.leader(options));
      await host("a", (self) => checkOptions("call", (options) => self.call("a", 1, options))).done;
    }));
  void test("the mesh rejects an unknown event, and options for a call that has none", async () => {
    await using mesh = await OPENERS["Mesh.join"]({});
    assert.throws(() => mesh.on("chnage" as "change", work), /TypeError.*did you mean change/);
    assert.throws(() => mesh.counter("a", { ttlMs: 5 } as never), /TypeError.*takes no options/);
    assert.throws(() => mesh.publish("a", 1, { ttlMs: 5 } as never), /TypeError.*takes no options/);
  });
  void test("the Socket.IO adapter checks its options", async () => {
    await using mesh = await OPENERS["Mesh.join"]({});
    assert.throws(() => createAdapter(mesh, { timeout: 5 } as never), /TypeError.*did you mean timeoutMs/);
    assert.throws(() => createAdapter(mesh, { timeoutMs: -1 }), RangeError);
    assert.throws(() => createAdapter(mesh, { key: "" }), TypeError);
    assert.throws(() => createAdapter(Promise.resolve(mesh) as never), /TypeError.*await/);
    createAdapter(mesh, { key: undefined, timeoutMs: Infinity });
  });
  for (const [name, each] of Object.entries(OBJECTS)) {
    void test(`${name} follows the conventions`, (t) => {
      t.after(cleanUp);
      return checkObject(each);
    });
  }
  void test("a call that takes no options rejects an options argument", async (t) => {
    t.after(cleanUp);
    const more = { signal: AbortSignal.abort() } as never;
    const [node, mesh] = [OPENERS["Node.constructor"]({}), kept(await OPENERS["Mesh.join"]({}))];
    const [replica, shared] = [kept(await OPENERS.open({})), kept(OPENERS["SharedDocument.constructor"]({}))];
    const calls: readonly (() => unknown)[] = [
      () => client().onState(work, more),
      () => node.replicate("a", { initial: {}, apply: work }, more),
      () => Reflect.apply(node.replicate("b", { initial: {}, apply: work }).on, undefined, ["change", work, more]),
      () => replica.on("applied", work, more),
      () => Reflect.apply(mesh.on.bind(mesh), undefined, ["change", work, more]),
      () => Reflect.apply(mesh.once.bind(mesh), undefined, ["change", work, more]),
      () => mesh.set("a").delete("a", more),
      () => mesh.setTags({}, more),
      () => shared.awareness.on("change", work, more),
      () => shared.sendStateless("a", more),
      () => json(more),
    ];
    for (const call of calls) assert.throws(call, /TypeError: this call takes no options/, String(call));
  });
  void test("an option with a wrong value is a TypeError, and is not sent", async (t) => {
    t.after(cleanUp);
    const [chubby, content] = [cell(), kept(OPENERS["DocumentClient.constructor"]({}))];
    const wrong = [{ interests: ["content"] }, { rights: "read" }, { isEphemeral: "false" }, { acl: { read: "" } }];
    for (const options of wrong) await assert.rejects(chubby.open("/a", options as never), TypeError);
    assert.throws(() => OPENERS["Chubby.constructor"]({ token: 5 }), TypeError);
    await assert.rejects(content.write("a", { when: new Date() as never }), TypeError);
    const transactions = kept(OPENERS["Transactions.constructor"]({}));
    await assert.rejects(
      transactions.run(async () => {}, { key: "" }),
      TypeError,
    );
  });
  for (const [name, each] of Object.entries(CALLBACKS)) {
    void test(`${name}: its functions run in the right async context, and a listener's error is logged`, (t) => {
      t.after(cleanUp);
      return checkCallbacks(each);
    });
  }
}

async function cleanUp(): Promise<void> {
  await cluster.heal();
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
}

async function checkObject({ open: make, calls, promptCalls, stall, hasNoClose }: Row<unknown>): Promise<void> {
  const object = await make();
  if (!hasNoClose) kept(object as Closable);
  const forAll = (check: typeof checkOptions, chosen: Calls<unknown> = { ...calls, ...promptCalls }) =>
    Promise.all(Object.entries(chosen).map(([name, call]) => check(name, (options) => call(object, options))));
  await forAll(checkOptions);
  if (calls !== undefined) {
    await (stall === undefined ? cluster.pause("n1") : stall(object));
    await forAll(checkWait, calls);
    await cluster.heal();
  }
  if (hasNoClose) return;
  const closable = object as Closable;
  await assert.rejects(closable.close({ bogus: 1 }), TypeError);
  await Promise.all([closable.close({ timeoutMs: 0 }), closable.close()]);
  await closable[Symbol.asyncDispose]();
  await forAll(async (name, call) => void (await failsAs(name, call({}), "closed")));
}

async function checkCallbacks(use: (probes: Probes) => Promise<unknown>): Promise<void> {
  const [request, progress] = [new AsyncLocalStorage<string>(), new EventEmitter()];
  /** The calls and the log lines that have not happened yet. */
  const missing = new Set<string>();
  const wrong: string[] = [];
  const note = (what: string): void => void (missing.delete(what) && progress.emit("note"));
  const probe = (expected: string | undefined, isThrowing: boolean) => (name: string) => {
    missing.add(isThrowing ? `Error: ${name}` : name);
    return (): undefined => {
      if (request.getStore() !== expected) wrong.push(name);
      if (isThrowing) throw new Error(name);
      note(name);
    };
  };
  const log = { ...logger, error: (facts?: { readonly err?: Error }) => note(String(facts?.err)) };
  const probes = { awaited: probe("a", false), hook: probe(undefined, false), listener: probe(undefined, true) };
  try {
    await request.run("a", use, { ...probes, logger: log });
    const signal = AbortSignal.timeout(20_000);
    while (missing.size > 0 && !signal.aborted) await once(progress, "note", { signal }).catch(work);
  } finally {
    // An enabled storage would slow down the promises of all later tests.
    request.disable();
  }
  assert.deepEqual({ wrong, missing: [...missing] }, { wrong: [], missing: [] });
}

function kept<T extends Closable>(object: T): T {
  cleanups.push(() => object.close({ timeoutMs: 0 }));
  return object;
}

/** Returns the argument that `start` passes to a function of the application, which then runs until the test ends. */
function during<T>(start: (hold: (argument: T) => Promise<void>) => Promise<unknown>): Promise<T> {
  return new Promise((resolve, reject) => {
    const hold = (argument: T): Promise<void> => {
      resolve(argument);
      return new Promise((end) => cleanups.push(end));
    };
    start(hold).catch(reject);
  });
}

/** Returns two free addresses. Each port has just closed a connection, so Linux gives it to no other test meanwhile. */
async function twoMembers(): Promise<Readonly<Record<"a" | "b", string>>> {
  const servers = [0, 1].map(() => createServer((socket) => socket.destroy()).listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(ports.map((port) => once(createConnection(port, "127.0.0.1").resume(), "close")));
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return { a: `127.0.0.1:${ports[0]}`, b: `127.0.0.1:${ports[1]}` };
}

/** Starts two members and closes one, which leaves the other without a majority. */
async function lastOfTwo<T extends Closable>(start: (options: ReturnType<typeof place>) => Promise<T>): Promise<T> {
  const members = await twoMembers();
  const [a, b] = await Promise.all(["a", "b"].map((name) => start(Object.assign(place(), { name, members }))));
  await b!.close({ timeoutMs: 0 });
  return kept(a!);
}

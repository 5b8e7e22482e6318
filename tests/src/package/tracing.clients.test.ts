/** Tests docs/guides/tracing.md with OpenTelemetry's own SDK. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createRequire } from "node:module";
import { after, before, beforeEach, test } from "node:test";
import { setTimeout } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import pg from "pg";
import { connect, type Quorate } from "quorate";
import { Cluster } from "quorate/testing";
import { fromPg, Transactions } from "quorate/transactions";

import { addressOf } from "../transactions/sql.ts";

interface Span {
  readonly name: string;
  readonly kind: number;
  readonly attributes: Readonly<Record<string, unknown>>;
  readonly events: readonly { readonly name: string }[];
  readonly status: { readonly code: number };
  readonly parentSpanContext?: { readonly spanId: string };
  spanContext(): { readonly spanId: string };
}

interface Sdk {
  readonly InMemorySpanExporter: new () => { getFinishedSpans(): readonly Span[]; reset(): void };
  readonly SimpleSpanProcessor: new (exporter: object) => object;
  readonly NodeTracerProvider: new (options: object) => { register(): void };
}

interface Api {
  readonly SpanKind: { readonly CLIENT: number };
  readonly SpanStatusCode: { readonly ERROR: number };
  readonly trace: {
    getTracer(name: string): { startActiveSpan<T>(name: string, work: (span: { end(): void }) => T): T };
  };
}

// The casts are needed because the SDK is installed outside the workspace, where the compiler cannot see its types.
const load = createRequire(peerFile("opentelemetry", "package.json"));
const sdk = load("@opentelemetry/sdk-trace-node") as Sdk;
const api = load("@opentelemetry/api") as Api;

const exporter = new sdk.InMemorySpanExporter();
let cluster: Cluster;
let q: Quorate;

before(async () => {
  cluster = await Cluster.start({ nodes: 1 });
  q = connect(cluster.endpoints);
  // The client already works when the application sets up tracing.
  await q.put("early", "1");
  const spanProcessors = [new sdk.SimpleSpanProcessor(exporter)];
  new sdk.NodeTracerProvider({ spanProcessors }).register();
});

beforeEach(() => exporter.reset());

after(async () => {
  await q.close();
  await cluster.close();
});

/** Runs `work` in a span of the application. */
function inSpan<T>(name: string, work: () => Promise<T>): Promise<T> {
  return api.trace.getTracer("test").startActiveSpan(name, (span) => work().finally(() => span.end()));
}

const own = (): Promise<void> => inSpan("own", async () => {});

/** Lists the finished spans in the order in which they ended, each with its ancestors. */
function paths(): readonly string[] {
  const spans = exporter.getFinishedSpans();
  const pathOf = ({ name, parentSpanContext }: Span): string => {
    const parent = spans.find((each) => each.spanContext().spanId === parentSpanContext?.spanId);
    return parent === undefined ? name : `${pathOf(parent)} > ${name}`;
  };
  return spans.map((each) => pathOf(each));
}

function spanNamed(name: string): Span {
  return exporter.getFinishedSpans().find((each) => each.name === name) ?? assert.fail(name);
}

function assertNoSecrets(): void {
  const all = exporter.getFinishedSpans().map(({ name, attributes }) => [name, attributes]);
  assert.doesNotMatch(JSON.stringify(all), /secret/);
}

test("each call is one span with the standard attributes, and without keys or values", async () => {
  await q.put("secret-key", "secret-value");
  await q.get("secret-key");
  await q.list({ prefix: "secret" });
  await q.txn((tx) => tx.get("secret-key"));
  await q.delete("secret-key");
  const operations = ["put", "get", "list", "txn", "delete"];
  assert.deepEqual(
    paths(),
    operations.map((each) => `quorate.${each}`),
  );
  const { kind, attributes } = spanNamed("quorate.get");
  assert.equal(kind, api.SpanKind.CLIENT);
  assert.deepEqual(attributes, {
    "db.system.name": "etcd",
    "db.operation.name": "get",
    "server.address": "127.0.0.1",
    "server.port": Number(cluster.endpoints[0]!.split(":")[1]),
  });
  assertNoSecrets();
});

test("the work under a lock runs inside the lock's span", async () => {
  const token = await inSpan("request", () =>
    q.lock(
      "invoices",
      async (lock) => {
        await own();
        await lock.put("secret-key", "secret-value");
        await q.tryLock("invoices", () => assert.fail("the lock is held"));
        return lock.token;
      },
      { value: "secret" },
    ),
  );
  const inner = ["own", "quorate.put", "quorate.tryLock"];
  assert.deepEqual(paths(), [
    ...inner.map((name) => `request > quorate.lock > ${name}`),
    "request > quorate.lock",
    "request",
  ]);
  const { attributes, events } = spanNamed("quorate.lock");
  assert.deepEqual([attributes["quorate.lock.token"], events[0]?.name], [token, "acquired"]);
  assert.equal(spanNamed("quorate.tryLock").attributes["quorate.lock.acquired"], false);
  assertNoSecrets();
});

test("a leader's term is a span, and each run of a job starts a new trace", async () => {
  const stop = new AbortController();
  const job = (): Promise<void> => own().then(() => stop.abort());
  await inSpan("start", async () => {
    await q.lead("mailer", own);
    await q.every("cleanup", 60_000, job, { signal: stop.signal });
  });
  const lead = ["start > quorate.lead > own", "start > quorate.lead"];
  assert.deepEqual(paths(), [...lead, "quorate.every > own", "quorate.every", "start"]);
});

test("an error is recorded, and reaches the caller unchanged", async () => {
  const error = new RangeError("too many");
  await assert.rejects(
    q.semaphore("exports", 2, () => Promise.reject(error)),
    (thrown) => thrown === error,
  );
  const { status, attributes, events } = spanNamed("quorate.semaphore");
  assert.deepEqual(
    [status.code, attributes["error.type"], events.at(-1)?.name],
    [api.SpanStatusCode.ERROR, "RangeError", "exception"],
  );
  await using nowhere = connect("127.0.0.1:1", { timeoutMs: 50, user: "a", password: "secret" });
  await assert.rejects(nowhere.get("a"));
  const failed = spanNamed("quorate.get").attributes;
  assert.deepEqual([failed["error.type"], failed["quorate.outcome"]], ["unavailable", "never"]);
  assertNoSecrets();
});

test("a transaction is a span with its phases and its outcome", async (t) => {
  const postgres = new PostgresServer();
  await postgres.start();
  const url = addressOf(postgres);
  const pool = new pg.Pool({ connectionString: url });
  const transactions = new Transactions({ participants: { shop: { url, orm: fromPg(pool) } } });
  t.after(async () => {
    await transactions.close();
    await pool.end();
    await postgres.remove();
  });
  await transactions.run(
    async (tx) => {
      await own();
      await tx.shop.query("SELECT 'secret-value'");
    },
    { key: "secret" },
  );
  const inner = ["own", "quorate.transaction.prepare", "quorate.transaction.commit"];
  assert.deepEqual(paths(), [...inner.map((name) => `quorate.transaction > ${name}`), "quorate.transaction"]);
  const { "quorate.transaction.id": id, ...others } = spanNamed("quorate.transaction").attributes;
  assert.equal(await transactions.outcome(String(id)), "committed");
  assert.deepEqual(others, { "quorate.transaction.outcome": "committed", "quorate.transaction.attempts": 1 });
  assertNoSecrets();

  exporter.reset();
  await assert.rejects(transactions.run(() => Promise.reject(new Error("sold out"))));
  const { status, attributes } = spanNamed("quorate.transaction");
  assert.deepEqual([status.code, attributes["quorate.transaction.outcome"]], [api.SpanStatusCode.ERROR, "aborted"]);
});

test("a lost lock marks its leader's span, and waits, losses, runs and lateness are measured", async () => {
  const { MeterProvider, MetricReader } = load("@opentelemetry/sdk-metrics");
  const reader = new (class extends MetricReader {
    async onShutdown() {}
    async onForceFlush() {}
  })();
  load("@opentelemetry/api").metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
  await using quiet = connect(cluster.endpoints, { logger: { debug() {}, info() {}, warn() {}, error() {} } });
  let terms = 0;
  await quiet.lead("deposed", async ({ signal }) => {
    if (++terms === 1) await Promise.all([once(signal, "abort"), q.breakLock("deposed")]);
  });
  assert.equal(spanNamed("quorate.lead").attributes["error.type"], "lost");
  await quiet.lock("secret", () => quiet.tryLock("secret", () => {}));
  const [syncs, stop] = [quiet.schedules("sync"), new AbortController()];
  await syncs.set("secret", 1);
  await setTimeout(20);
  let runs = 0;
  await syncs.run(() => (++runs === 1 ? assert.fail("no paper") : stop.abort()), { signal: stop.signal });

  const { metrics } = (await reader["collect"]()).resourceMetrics.scopeMetrics[0];
  const series = metrics.flatMap(({ descriptor, dataPoints }: { descriptor: Span; dataPoints: Span[] }) =>
    dataPoints.map(({ attributes }) => [descriptor.name, ...Object.values(attributes)].join(" ")),
  );
  assert.deepEqual(series.toSorted(), [
    "quorate.job.lateness sync",
    "quorate.job.missed sync",
    "quorate.job.runs sync failed",
    "quorate.job.runs sync interrupted",
    "quorate.lock.lost lead",
    "quorate.lock.wait job true",
    "quorate.lock.wait lock true",
    "quorate.lock.wait tryLock false",
  ]);
});

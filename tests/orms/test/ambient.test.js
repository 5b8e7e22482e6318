/** The two libraries that provide `@Transactional()`, set up by their lines in the guide, and Sequelize's `useCLS`. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setImmediate } from "node:timers/promises";

import * as cls from "@nestjs-cls/transactional";
import { TransactionalAdapterPrisma } from "@nestjs-cls/transactional-adapter-prisma";
import { TransactionalAdapterTypeOrm } from "@nestjs-cls/transactional-adapter-typeorm";
import { NestFactory } from "@nestjs/core";
import { createNamespace } from "cls-hooked";
import { ClsModule } from "nestjs-cls";
import { Sequelize } from "sequelize";
import hooked from "typeorm-transactional";

import { afterRun, assertItems, CONFLICT, fail, FAILURE, NAMES, open, range } from "./databases.js";
import { runGuide } from "./guide.js";
import { application } from "./orms.js";

/**
 * Both set-ups resolve to the `orms`, to `insert`, which gets no handle, and to `within`, which acts as the decorator.
 */
async function withNestCls() {
  const app = { orders: (await application("Prisma 7")).orders, stock: (await application("TypeORM")).stock };
  const providers = NAMES.map((name) => ({ provide: name, useValue: app[name].db }));
  const imports = [{ module: function Databases() {}, providers, exports: NAMES }];
  const defaultTxOptions = { maxWait: 60_000, timeout: 60_000 };
  const adapters = {
    orders: new TransactionalAdapterPrisma({ prismaInjectionToken: "orders", defaultTxOptions }),
    stock: new TransactionalAdapterTypeOrm({ dataSourceToken: "stock" }),
  };
  const plugins = NAMES.map(
    (name) => new cls.ClsPluginTransactional({ connectionName: name, imports, adapter: adapters[name] }),
  );
  const nest = await NestFactory.createApplicationContext(ClsModule.forRoot({ plugins }), { logger: ["error"] });
  const host = (name) => nest.get(cls.getTransactionHostToken(name));
  return {
    orms: {
      orders: app.orders.orm.openWith((work) =>
        host("orders").withTransaction("REQUIRES_NEW", () => work(host("orders").tx)),
      ),
      stock: (await runGuide("@nestjs-cls/transactional", { dataSource: app.stock.db, txHost: host("stock") })).orm,
    },
    conflict: () => app.orders.raw(host("orders").tx, CONFLICT),
    insert: (name, id) => app[name].insert(host(name).tx, id),
    within: (name, propagation, work) => host(name).withTransaction(propagation, work),
  };
}

async function withTypeOrmTransactional() {
  hooked.initializeTransactionalContext({ storageDriver: hooked.StorageDriver.ASYNC_LOCAL_STORAGE });
  const app = await application("TypeORM");
  for (const name of NAMES) hooked.addTransactionalDataSource({ name, dataSource: app[name].db });
  const repositories = Object.fromEntries(NAMES.map((name) => [name, app[name].db.getRepository(app[name].Item)]));
  const within = (connectionName, propagation, work) => hooked.runInTransaction(work, { connectionName, propagation });
  return {
    orms: {
      orders: app.orders.orm.openWith((work) => within("orders", "REQUIRES_NEW", () => work(app.orders.db.manager))),
      stock: (await runGuide("typeorm-transactional", { dataSource: app.stock.db })).orm,
    },
    conflict: () => repositories.orders.query(CONFLICT),
    insert: (name, id) => repositories[name].insert({ id }),
    insertThrough: app.orders.insert,
    within,
    subscribers: { orders: app.orders.db.subscribers, stock: app.stock.db.subscribers },
    onRollback: hooked.runOnTransactionRollback,
    onCommit: hooked.runOnTransactionCommit,
  };
}

const LIBRARIES = {
  "@nestjs-cls/transactional": await withNestCls(),
  "typeorm-transactional": await withTypeOrmTransactional(),
};

for (const [title, { orms, insert, within, conflict, onCommit, onRollback }] of Object.entries(LIBRARIES)) {
  const run = (work, options, transactions = open(orms)) => transactions.run(work, { timeoutMs: 50_000, ...options });
  const both = (id) => Promise.all(NAMES.map((name) => within(name, "REQUIRED", () => insert(name, id))));

  describe(title, () => {
    test("decorated methods join their run, among more callers than connections", async () => {
      const strict = open(orms, { strict: true });
      await Promise.allSettled(range(40).map((id) => run(() => both(id).then(() => id >= 20 && fail()), {}, strict)));
      await assertItems(range(20));
    });

    test("REQUIRES_NEW stays when the run aborts", async () => {
      const work = async () => {
        for (const name of NAMES) await within(name, "REQUIRES_NEW", () => insert(name, 7));
        await both(1).then(fail);
      };
      await assert.rejects(run(work), FAILURE);
      await assertItems([7]);
    });

    test("a run is separate from a decorated method or another run around it, which then goes on", async () => {
      const aroundRun = (id, name) => run(() => both(id)).then(() => insert(name, 9).then(fail));
      for (const [id, name] of NAMES.entries())
        await assert.rejects(
          within(name, "REQUIRED", () => aroundRun(id, name)),
          FAILURE,
        );
      await assert.rejects(
        run(() => aroundRun(2, "orders")),
        FAILURE,
      );
      await assertItems([0, 1, 2]);
    });

    test("an `openWith` that joins the transaction around the run is refused before the function runs", async () => {
      const joining = open({ stock: orms.stock.openWith((work) => within("stock", "REQUIRED", work)) });
      await assert.rejects(
        within("stock", "REQUIRED", () => joining.run(assert.fail)),
        /openWith always begin a new one/,
      );
    });

    test("a function that goes on after its run was cancelled writes nothing", async () => {
      const abort = new AbortController();
      let late;
      const work = () => (
        abort.abort(),
        (late = rejected.then(() => Promise.allSettled([both(1), ...NAMES.map((name) => insert(name, 2))])))
      );
      const rejected = assert.rejects(run(work, { signal: abort.signal }), { code: "cancelled" });
      await rejected;
      await late;
      await assertItems([]);
    });

    test("what `outside` writes stays when the run aborts, even with `strict`", async () => {
      const strict = open(orms, { strict: true });
      const work = async () => {
        await Promise.all(NAMES.map((name) => strict.outside(() => insert(name, 1))));
        for (const name of NAMES) await strict.outside(() => within(name, "REQUIRES_NEW", () => insert(name, 2)));
        await strict.outside(() => strict.run(() => both(3)));
        await both(4).then(fail);
      };
      await assert.rejects(run(work, {}, strict), FAILURE);
      await assertItems([1, 2, 3]);
    });

    test("a task of a failed attempt cannot write during the retry, but can once the run has ended", async () => {
      const retried = Promise.withResolvers();
      let late;
      const work = () => {
        if (late !== undefined) return (retried.resolve(), assert.rejects(late, /has ended/));
        late = retried.promise.then(() => insert("stock", 1));
        return conflict();
      };
      await run(work, { retry: true });
      await afterRun(open(orms), fail, async () => {
        for (const name of NAMES) await within(name, "REQUIRES_NEW", () => insert(name, 2));
      });
      await assertItems([2]);
    });

    if (onCommit === undefined) return;
    test("runOnTransactionRollback can start a run", async () => {
      const [transactions, hook] = [open(orms), Promise.withResolvers()];
      const record = () => hook.resolve(transactions.run(() => both(1)));
      await assert.rejects(
        transactions.run(() => (onRollback(record), fail())),
        FAILURE,
      );
      await hook.promise;
      await assertItems([1]);
    });

    test("`outside` leaves a run that a hook of a decorated method has started", async () => {
      const [transactions, hook] = [open(orms), Promise.withResolvers()];
      const work = async () => {
        for (const name of NAMES) await transactions.outside(() => insert(name, 1));
        await both(2).then(fail);
      };
      await within("orders", "REQUIRED", () => onCommit(() => hook.resolve(transactions.run(work))));
      await assert.rejects(hook.promise, FAILURE);
      await assertItems([1]);
    });

    test("runOnTransactionCommit sends no mail for an order that is rolled back", async () => {
      const mails = [];
      const place = (id) =>
        within("orders", "REQUIRED", () => insert("orders", id).then(() => onCommit(() => mails.push(id))));
      await run(() => place(1).then(() => insert("stock", 1)));
      await assert.rejects(
        run(() => place(2).then(() => insert("stock", 1))),
        /Duplicate/,
      );
      await setImmediate();
      assert.deepEqual(mails, [1]);
    });
  });
}

test("runOnTransactionCommit is told to use afterCommit for a transaction that is still ending, and that works", async (t) => {
  const { orms, insert, insertThrough, onCommit, subscribers } = LIBRARIES["typeorm-transactional"];
  const [transactions, refusal] = [open(orms), Promise.withResolvers()];
  subscribers.orders.push({ afterTransactionCommit: () => refusal.promise });
  t.after(() => subscribers.orders.pop());
  await transactions.run(async (tx) => {
    onCommit(() => transactions.afterCommit(() => insert("orders", 1)));
    // In a hook, a repository has left the transaction, so its write commits alone. The handle is still in it.
    const write = () => insert("orders", 3).then(() => insertThrough(tx.orders, 2));
    onCommit(() => refusal.resolve(write().catch(String)));
  });
  assert.match(await refusal.promise, /has ended.*afterCommit/);
  await assertItems([1, 3], []);
});

test("a before-commit hook's write to an earlier database joins the run, and `strict` refuses one to a later database", async (t) => {
  const { orms, insert, subscribers } = LIBRARIES["typeorm-transactional"];
  const strict = open(orms, { strict: true });
  let id = 1;
  t.after(() => NAMES.forEach((name) => subscribers[name].splice(0)));
  subscribers.stock.push({ beforeTransactionCommit: () => insert("orders", id++) });
  await strict.run(() => insert("stock", 1));
  const refused = (tx) => insert("stock", 2).then(() => strict.outcome(`${tx.id}.stock`));
  await assert.rejects(strict.run(refused), /has aborted it/);
  await assertItems([1]);

  subscribers.orders.push({ beforeTransactionCommit: () => insert("stock", 3) });
  await assert.rejects(
    strict.run(async () => {}),
    /bypassed the handle of stock/,
  );
  await assertItems([1]);
});

test("with Sequelize's CLS, queries join the run, leave it in `outside`, and are refused after a cancellation", async (t) => {
  // The package cls-hooked is installed with typeorm-transactional.
  Sequelize.useCLS(createNamespace("sequelize"));
  const { run, stock, transactions, close } = await application("Sequelize");
  t.after(close);
  const abort = new AbortController();
  let late;
  const work = async () => {
    await stock.insert(undefined, 1);
    await transactions.outside(() => stock.insert(undefined, 2));
    abort.abort();
    await rejected;
    await stock.insert(undefined, 3);
  };
  const rejected = assert.rejects(
    run(() => (late = work()), { signal: abort.signal }),
    { code: "cancelled" },
  );
  await rejected;
  await assert.rejects(late, /has ended/);
  await assertItems([], [2]);
});

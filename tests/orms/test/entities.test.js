/** Entities that live longer than one attempt, in the ORMs that remember what they have saved. */

import assert from "node:assert/strict";
import { after, beforeEach, describe, test } from "node:test";

import { EntitySchema, RequestContext, wrap } from "@mikro-orm/core";

import { assertItems, CONFLICT, fail, FAILURE, NAMES, open, rows, setUp } from "./databases.js";
import { runGuide } from "./guide.js";
import { application } from "./orms.js";

const REUSED = { code: "aborted", message: /changes an entity from outside its function/ };
const counts = async () => (await rows("stock", "SELECT n FROM shelves ORDER BY id")).map(({ n }) => n);
await setUp("stock", "CREATE TABLE shelves (id int PRIMARY KEY, n int, parent_id int)");
beforeEach(() => setUp("stock", "DELETE FROM shelves", "INSERT INTO shelves VALUES (1, 5, NULL), (2, 5, NULL)"));

const Shelf = new EntitySchema({
  name: "Shelf",
  tableName: "shelves",
  properties: {
    id: { type: "integer", primary: true, autoincrement: false },
    n: { type: "integer" },
    parent: { kind: "m:1", entity: () => Shelf, nullable: true },
    children: { kind: "1:m", entity: () => Shelf, mappedBy: "parent" },
  },
});
const mikro = await runGuide("MikroORM", { entities: [Shelf] });
const sequelize = await application("Sequelize");
after(() => Promise.all([mikro.ordersDb.close(), mikro.stockDb.close(), sequelize.close()]));

describe("MikroORM", () => {
  const { em } = mikro.stockDb;
  const inRequest = (title, check) => test(title, () => RequestContext.create([mikro.ordersDb.em, em], check));

  inRequest("a run saves the request's entities, and the request sees what the run has saved", async () => {
    const [first] = await em.findAll(Shelf, { orderBy: { id: "asc" } });
    await open(mikro, { strict: true }).run(async ({ stock }) => {
      first.n--;
      (await stock.findOne(Shelf, 2)).n = 9;
    });
    assert.deepEqual([await counts(), (await em.findOne(Shelf, 2)).n], [[4, 9], 9]);
  });

  inRequest("`outside` leaves the ambient transaction", async () => {
    const transactions = open(mikro);
    const work = async () => {
      await transactions.outside(() => em.insert(Shelf, { id: 3, n: 3 }));
      await transactions.outside(() => transactions.run(() => em.insert(Shelf, { id: 4, n: 4 })));
      await em.insert(Shelf, { id: 5, n: 0 }).then(fail);
    };
    await assert.rejects(transactions.run(work), FAILURE);
    assert.deepEqual(await counts(), [5, 5, 3, 4]);
  });

  const FAILURES = {
    "before the flush": (tx) => tx.orders.execute(CONFLICT),
    "after the flush": (tx) => tx.stock.flush().then(() => tx.orders.execute(CONFLICT)),
    "at the commit": (tx, transactions) => transactions.outcome(`${tx.id}.orders`),
  };
  for (const [moment, failAttempt] of Object.entries(FAILURES)) {
    const runTwice = async (change) => {
      const transactions = open(mikro);
      let calls = 0;
      await transactions.run(async (tx) => {
        await tx.orders.execute("INSERT INTO items (id) VALUES (1)");
        await change();
        if (++calls === 1) await failAttempt(tx, transactions);
      });
      assert.equal(calls, 2);
    };

    inRequest(
      `after a failure ${moment}, a retry loads its entities again, and may refer to the request's`,
      async () => {
        const parent = await em.findOne(Shelf, 1);
        await runTwice(async () => {
          await em.findAll(Shelf);
          (await em.findOne(Shelf, 2)).n--;
          em.create(Shelf, { id: 3, n: 0, parent });
        });
        await em.flush();
        assert.deepEqual([await counts(), (await em.findOne(Shelf, 2)).n], [[5, 4, 0], 4]);
      },
    );

    inRequest(
      `after a failure ${moment}, a change to the request's entity is neither repeated nor skipped`,
      async () => {
        let id = 2;
        const addChild = (parent) => em.create(Shelf, { id: ++id, n: 0, parent });
        for (const change of [(shelf) => shelf.n--, (shelf) => (shelf.n = 0), addChild]) {
          em.clear();
          const shelf = await em.findOne(Shelf, 1, { populate: ["children"] });
          await assert.rejects(
            runTwice(() => change(shelf)),
            REUSED,
          );
        }
        assert.deepEqual(await counts(), [5, 5]);
        await assertItems([]);
      },
    );

    inRequest(
      `after a failure ${moment}, the same holds for an entity that the request has not loaded yet`,
      async () => {
        const shelf = em.getReference(Shelf, 1);
        await assert.rejects(
          runTwice(async () => (await wrap(shelf).init()).n--),
          REUSED,
        );
      },
    );

    if (moment === "before the flush") continue;
    inRequest(`after a failure ${moment}, an insert or removal from before the run is not skipped`, async () => {
      for (const persist of [true, false]) {
        const shelf = em.create(Shelf, { id: 3, n: 0 }, { persist });
        await assert.rejects(
          runTwice(() => persist || em.persist(shelf)),
          REUSED,
        );
        em.clear();
      }
      const shelf = await em.findOne(Shelf, 1);
      await assert.rejects(
        runTwice(() => em.remove(shelf)),
        REUSED,
      );
    });
  }

  inRequest("a task of a failed attempt cannot slip a change into the retry", async () => {
    const [shelf, retried] = [await em.findOne(Shelf, 1), Promise.withResolvers()];
    let late;
    const work = ({ orders }) => {
      if (late !== undefined) return (retried.resolve(), late);
      late = retried.promise.then(() => shelf.n--);
      return orders.execute(CONFLICT);
    };
    await assert.rejects(open(mikro).run(work), REUSED);
    assert.deepEqual(await counts(), [5, 5]);
  });
});

describe("Sequelize", () => {
  const { run, orders, stock } = sequelize;
  const Model = stock.db.define("shelves", { n: "INTEGER" }, { timestamps: false });
  const runTwice = (change) => {
    let calls = 0;
    return run((tx) => change({ transaction: tx.stock }).then(() => ++calls === 1 && orders.raw(tx.orders, CONFLICT)));
  };
  const take = (shelf, options) => shelf.update({ n: shelf.n - 1 }, options);

  test("a retry neither repeats nor skips the change to an instance from before the run", async () => {
    const [first, second] = await Model.findAll();
    const built = Model.build({ id: 3, n: 0 });
    for (const change of [(own) => take(first, own), (own) => second.update({ n: 0 }, own), (own) => built.save(own)])
      await assert.rejects(runTwice(change), REUSED);
    assert.deepEqual(await counts(), [5, 5]);
  });

  test("nor does it skip a soft deletion, or its reversal", async () => {
    const Note = await stock.db.define("note", {}, { paranoid: true }).sync();
    const [present, deleted] = [await Note.create(), await (await Note.create()).destroy()];
    await assert.rejects(
      runTwice((own) => present.destroy(own)),
      REUSED,
    );
    await assert.rejects(
      runTwice((own) => deleted.restore(own)),
      REUSED,
    );
  });

  test("an instance can be loaded or reloaded in each attempt, and saved again in a later run", async () => {
    const shelf = await Model.findByPk(1);
    await runTwice(async (own) => take(await Model.findByPk(2, own), own));
    await runTwice(async (own) => take(await shelf.reload(own), own));
    await run((tx) => take(shelf, { transaction: tx.stock }).then(() => take(shelf, { transaction: tx.stock })));
    assert.deepEqual(await counts(), [2, 4]);
  });

  test("a PostgreSQL that does not decide can use findCreateFind, but not findOrCreate", async () => {
    const create = (method) => (tx) =>
      Promise.all(
        NAMES.map((name) => sequelize[name].db.models.item[method]({ where: { id: 1 }, transaction: tx[name] })),
      );
    await assert.rejects(run(create("findOrCreate"), { decidedBy: "stock" }), /temporary/);
    await run(create("findCreateFind"), { decidedBy: "stock" });
    await assertItems([1]);
  });
});

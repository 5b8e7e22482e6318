/** Entities that live longer than one attempt, in the ORMs that remember what they have saved. */

import assert from "node:assert/strict";
import { after, beforeEach, describe, test } from "node:test";

import { EntitySchema, RequestContext } from "@mikro-orm/core";

import { assertItems, CONFLICT, fail, FAILURE, NAMES, open, rows, setUp } from "./databases.js";
import { runGuide } from "./guide.js";
import { application } from "./orms.js";

const counts = async (name = "stock") => (await rows(name, "SELECT n FROM shelves ORDER BY id")).map(({ n }) => n);
for (const name of NAMES) {
  await setUp(name, "CREATE TABLE shelves (id int PRIMARY KEY, n int, parent_id int, at int)");
  beforeEach(() => setUp(name, "DELETE FROM shelves", "INSERT INTO shelves (id, n) VALUES (1, 5), (2, 5)"));
}

let clock = 0;
const Shelf = new EntitySchema({
  name: "Shelf",
  tableName: "shelves",
  properties: {
    id: { type: "integer", primary: true, autoincrement: false },
    n: { type: "integer" },
    at: { type: "integer", nullable: true, onUpdate: () => clock },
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
    "at the commit": (tx, transactions) => transactions.outcome(`${tx.id}.stock`),
  };
  for (const [moment, failAttempt] of Object.entries(FAILURES)) {
    const runTwice = async (change) => {
      const transactions = open(mikro, { retry: true });
      let calls = 0;
      await transactions.run(async (tx) => {
        await tx.orders.execute("INSERT INTO items (id) VALUES (1)");
        await change();
        if (++calls === 1) await failAttempt(tx, transactions);
      });
      assert.equal(calls, 2);
    };

    inRequest(
      `after a failure ${moment}, a retry loads its entities again, and the request sees the result`,
      async () => {
        const parent = (await em.findOne(Shelf, 1)).id;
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
      `after a failure ${moment}, a retry does not get the request's entity from the identity map`,
      async () => {
        const shelf = await em.findOne(Shelf, 1);
        await runTwice(async () => (await em.findOne(Shelf, 1)).n--);
        await em.flush();
        assert.deepEqual([await counts(), shelf.n], [[4, 5], 4]);
      },
    );
  }

  test("options that would bypass the clean identity map or the flush are refused", async () => {
    await assert.rejects(
      open(mikro).run(assert.fail, { retry: true, with: { stock: { clear: false } } }),
      /clear: false/,
    );
    assert.throws(() => mikro.stock.openWith(assert.fail), /needs no openWith/);
  });

  const subscribe = (handle, hooks) => handle.getEventManager().registerSubscriber(hooks);
  const create = (name, id) => mikro[`${name}Db`].em.create(Shelf, { id, n: id });
  for (const [own, other] of [NAMES, NAMES.toReversed()]) {
    inRequest(`what the hooks of the final flush in ${own} write to ${other} is committed, and so on`, async () => {
      await open(mikro, { strict: true }).run(async (tx) => {
        subscribe(tx[own], { afterCreate: ({ entity }) => create(other, entity.id + 1) });
        subscribe(tx[other], { afterCreate: ({ entity }) => entity.id < 6 && create(own, entity.id + 1) });
        create(own, 3);
      });
      assert.deepEqual(await counts(own), [5, 5, 3, 5]);
      assert.deepEqual(await counts(other), [5, 5, 4, 6]);
    });

    inRequest(`what the hooks of the final flush in ${own} write to ${other} is rolled back with the run`, async () => {
      const transactions = open(mikro);
      let id = 2;
      const insert = () => mikro[`${other}Db`].em.insert(Shelf, { id: ++id, n: 0 });
      const work = async (tx) => {
        subscribe(tx[own], { afterCreate: insert, afterFlush: insert });
        create(own, 3);
        await transactions.outcome(`${tx.id}.stock`);
      };
      await assert.rejects(transactions.run(work), /has aborted it/);
      for (const name of NAMES) assert.deepEqual(await counts(name), [5, 5]);
    });
  }

  inRequest("an entity that a before-commit hook creates in an earlier database commits with the run", async () => {
    await open(mikro, { strict: true }).run(async (tx) => {
      subscribe(tx.stock, { beforeTransactionCommit: () => create("orders", 3) });
      create("stock", 4);
    });
    assert.deepEqual(
      [await counts("orders"), await counts("stock")],
      [
        [5, 5, 3],
        [5, 5, 4],
      ],
    );
  });

  inRequest("an entity that a before-commit hook creates in a later database fails the run", async () => {
    const work = async (tx) => {
      subscribe(tx.orders, { beforeTransactionCommit: () => tx.stock.create(Shelf, { id: 3, n: 3 }) });
      create("orders", 4);
    };
    await assert.rejects(open(mikro).run(work), /changed entities after .* in stock: .*afterCommit/);
    for (const name of NAMES) assert.deepEqual(await counts(name), [5, 5]);
  });

  inRequest(
    "a before-commit hook may leave an entity of its own database unsaved, as in an ordinary transaction",
    async () => {
      await open(mikro).run(async (tx) => {
        for (const name of NAMES) {
          const shelf = create(name, 3);
          subscribe(tx[name], { beforeTransactionCommit: () => shelf.n++ });
        }
      });
      for (const name of NAMES) assert.deepEqual(await counts(name), [5, 5, 3]);
    },
  );

  inRequest("the final flushes follow the order of the participants, and each is called once", async () => {
    const order = [];
    await open(mikro).run(async (tx) => {
      for (const name of NAMES) subscribe(tx[name], { beforeFlush: () => create(name, 2 + order.push(name)) });
    });
    assert.deepEqual([order, await counts("orders"), await counts("stock")], [NAMES, [5, 5, 3], [5, 5, 4]]);
  });

  inRequest("hooks cannot keep the flushes going", async () => {
    let id = 2;
    const work = async (tx) => {
      for (const [own, other] of [NAMES, NAMES.toReversed()])
        subscribe(tx[own], { afterFlush: () => create(other, ++id) });
    };
    await assert.rejects(open(mikro).run(work), /change entities in every flush/);
  });

  /** Hooks that store `n` in another form than the entity has in memory, as those for an encrypted column do. */
  const [encrypt, decrypt] = [1000, -1000].map(
    (key) =>
      ({ entity }) =>
        void (entity.n += key),
  );
  const CIPHER = { beforeCreate: encrypt, beforeUpdate: encrypt, afterCreate: decrypt, afterUpdate: decrypt };

  inRequest("what an after-hook changes in its own database's entity stays in memory", async () => {
    await open(mikro).run(async (tx) => {
      for (const name of NAMES) {
        subscribe(tx[name], CIPHER);
        create(name, 3);
      }
    });
    for (const name of NAMES) assert.deepEqual(await counts(name), [5, 5, 1003]);
  });

  inRequest("an after-hook's change stays in memory even if the entity has a timestamp, and time passes", async () => {
    await open(mikro).run(async (tx) => {
      (await tx.orders.findOne(Shelf, 1)).n = 7;
      subscribe(tx.orders, { afterUpdate: ({ entity }) => void (entity.n = -1) });
      subscribe(tx.stock, { afterFlush: () => void clock++ });
    });
    assert.deepEqual(await counts("orders"), [7, 5]);
  });

  for (const hook of ["afterCreate", "beforeTransactionCommit"]) {
    inRequest(`what another database's ${hook} changes in such an entity is saved`, async () => {
      await open(mikro).run(async (tx) => {
        const shelf = create("orders", 3);
        subscribe(tx.orders, CIPHER);
        subscribe(tx.stock, { [hook]: () => void (shelf.parent = tx.orders.getReference(Shelf, 1)) });
        create("stock", 4);
      });
      assert.deepEqual(await rows("orders", "SELECT n, parent_id FROM shelves WHERE id = 3"), [
        { n: 1003, parent_id: 1 },
      ]);
    });
  }

  inRequest("in a before-commit hook, a later database's `orm.em` is the request's again", async () => {
    await open(mikro, { strict: true }).run(async (tx) => {
      subscribe(tx.orders, { beforeTransactionCommit: () => create("stock", 3) });
    });
    assert.deepEqual(await counts(), [5, 5]);
    await em.flush();
    assert.deepEqual(await counts(), [5, 5, 3]);
  });
});

describe("Sequelize", () => {
  const { run, orders, stock } = sequelize;
  const Model = stock.db.define("shelves", { n: "INTEGER" }, { timestamps: false });
  const runTwice = (change) => {
    let calls = 0;
    return run((tx) => change({ transaction: tx.stock }).then(() => ++calls === 1 && orders.raw(tx.orders, CONFLICT)), {
      retry: true,
    });
  };
  const take = (shelf, options) => shelf.update({ n: shelf.n - 1 }, options);

  test("an instance can be loaded or reloaded in each attempt, and saved again in a later run", async () => {
    const shelf = await Model.findByPk(1);
    await runTwice(async (own) => take(await Model.findByPk(2, own), own));
    await runTwice(async (own) => take(await shelf.reload(own), own));
    await run((tx) => take(shelf, { transaction: tx.stock }).then(() => take(shelf, { transaction: tx.stock })));
    assert.deepEqual(await counts(), [2, 4]);
  });

  test("a PostgreSQL that is not last can use findCreateFind, but not findOrCreate", async () => {
    const create = (method) => (tx) =>
      Promise.all(
        NAMES.map((name) => sequelize[name].db.models.item[method]({ where: { id: 1 }, transaction: tx[name] })),
      );
    await assert.rejects(run(create("findOrCreate")), /temporary/);
    await run(create("findCreateFind"));
    await assertItems([1]);
  });
});

/** This build works on the tables that earlier ones have left in PostgreSQL, MariaDB and MySQL. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { restoreTables } from "@quorate/testkit/stored-tables";

import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { administer, createDatabase, created, SERVERS, urlOf } from "./databases.fixture.ts";
import { MariaDbParticipant } from "./mariadb.ts";
import { withPassword } from "./participant.ts";
import { PostgresParticipant } from "./postgres.ts";
import { TRANSACTION_TABLES } from "./schema.ts";

const TYPES = ["postgres", "mariadb"] as const;

type Type = (typeof TYPES)[number];

for (const type of TYPES) {
  test(`the stored tables of version 1 in ${type} keep their keys and decisions, and accept new runs`, async () => {
    await created;
    const [database, other] = [`stored_${type}`, TYPES.find((each) => each !== type)!];
    for (const each of TYPES) await createDatabase(each, database);
    const addressAt = (each: Type) => withPassword(urlOf(each, database), SERVERS[each].password);
    const [stored, fresh] = [addressAt(type), addressAt(other)];
    const sell = async (urls: Record<string, string>, id: number, key?: string) => {
      await using client = new PooledClient(urls);
      return await client.commit(
        async (tx) => {
          for (const name of Object.keys(urls)) await query(tx, name, `INSERT INTO items VALUES (${id}, 0)`);
          return "sold";
        },
        { key },
      );
    };
    /** Leaves a key, and a marker row in each state. */
    const fill = async (): Promise<void> => {
      const { tx } = await sell({ fresh, stored }, 1, "order 1");
      await sell({ stored, fresh }, 2);
      await using client = new PooledClient({ stored });
      await client.outcome(tx.replace(/\w+\.stored$/, "lost.stored"));
    };
    await restoreTables({ tables: TRANSACTION_TABLES, version: 1, url: stored, fill });

    const schema = type === "postgres" ? "quorate_tx" : `quorate_${database}`;
    const markers = await administer(type, database, `SELECT branch, state FROM ${schema}.branches`);
    const inState = (state: string) =>
      markers
        .filter((row) => row["state"] === state)
        .flatMap((row) => /^(.*)\.stored$/.exec(String(row["branch"]))?.[1] ?? []);
    const [decided, followed, refused] = [inState("decides"), inState("follows"), inState("refused")];
    assert.ok(decided.length > 0 && followed.length > 0 && refused.length > 0);
    const Participant = type === "postgres" ? PostgresParticipant : MariaDbParticipant;
    const participant = new Participant({ name: "stored", url: stored, password: undefined, connections: 1 });
    try {
      const committed = await participant.committed([...decided, ...followed, ...refused]);
      assert.deepEqual(committed, new Set([...decided, ...followed]));
      assert.deepEqual(
        [await participant.decide(decided[0]!), await participant.decide(refused[0]!)],
        ["committed", "aborted"],
      );
    } finally {
      await participant.close();
    }

    const repeated = await sell({ fresh, stored }, 3, "order 1");
    assert.deepEqual([repeated.value, decided.some((tx) => `${tx}.stored` === repeated.tx)], [undefined, true]);
    const added = [await sell({ fresh, stored }, 4, "order 4"), await sell({ stored, fresh }, 5)];
    assert.deepEqual(
      added.map(({ value }) => value),
      ["sold", "sold"],
    );
  });
}

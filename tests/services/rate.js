/**
 * Runs the Express shop's seeds twice, for `bench/src/package/simulate-postgres.bench.ts`. It prints the speed of the
 * second pass, and how many seeds gave the same results at the same virtual times in both. Its arguments are the number
 * of seeds and the database's clock.
 */

import { simulate } from "quorate/testing";

import { createShop } from "./shop.js";
import { open } from "./stores/pg.js";
import { database, story } from "./story.js";

const seeds = Number(process.argv[2]);
const clock = process.argv[3];

async function pass() {
  const histories = [];
  const [startMs, cpu] = [performance.now(), process.cpuUsage()];
  await simulate({ seeds, postgres: { ...database, clock } }, async (context) => {
    const history = (histories[context.seed - 1] = []);
    const record = ({ socket }, response) =>
      response.on("close", () => history.push(socket.remoteAddress, response.statusCode, Date.now()));
    await story(() => createShop(open(context.postgres.url)).listen(80).on("request", record))(context);
    history.push(Date.now());
  });
  const { user, system } = process.cpuUsage(cpu);
  return {
    histories,
    perSecond: (1000 * seeds) / (performance.now() - startMs),
    cpuMs: (user + system) / 1000 / seeds,
  };
}

const [first, { histories, ...speed }] = [await pass(), await pass()];
const repeated = histories.filter((history, i) => String(history) === String(first.histories[i])).length;
console.log(JSON.stringify({ ...speed, repeated }));

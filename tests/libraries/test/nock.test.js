/** nock has a file of its own, because it changes `node:http` as soon as it is imported. */

import assert from "node:assert/strict";
import { test } from "node:test";

import axios from "axios";
import nock from "nock";
import { simulate } from "quorate/testing";

for (const origin of ["http://rates.example", "https://rates.example"]) {
  test(`nock answers axios for ${origin}`, { skip: !Promise.withResolvers && "nock needs Node 22" }, () => {
    nock(origin).persist().get("/eur").reply(200, { rate: 1 });
    return simulate({ seeds: 12 }, async ({ hosts }) => {
      const rates = await hosts(2, async () => (await axios(`${origin}/eur`)).data.rate);
      assert.deepEqual(rates, [1, 1]);
    });
  });
}

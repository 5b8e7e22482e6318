/** nock has a file of its own, because it changes `node:http` as soon as it is imported. */

import assert from "node:assert/strict";
import { test } from "node:test";

import axios from "axios";
import nock from "nock";
import { simulate } from "quorate/testing";

const CLIENTS = { axios: async (url) => (await axios(url)).data, fetch: async (url) => (await fetch(url)).json() };

for (const origin of ["http://rates.example", "https://rates.example"]) {
  for (const [name, get] of Object.entries(CLIENTS)) {
    test(`nock answers ${name} for ${origin}`, () => {
      nock(origin).persist().get("/eur").reply(200, { rate: 1 });
      return simulate({ seeds: 12 }, async ({ hosts }) => {
        const rates = await hosts(2, async () => (await get(`${origin}/eur`)).rate);
        assert.deepEqual(rates, [1, 1]);
      });
    });
  }
}

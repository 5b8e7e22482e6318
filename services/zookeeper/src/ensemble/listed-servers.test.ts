import assert from "node:assert/strict";
import { test } from "node:test";

import { type ConfiguredServer, parseServer } from "./configured-servers.ts";
import { listingOf, nextServers, type Observations } from "./listed-servers.ts";

const at = (host: string, ...ids: number[]): ConfiguredServer[] =>
  ids.map((id) => parseServer([`server.${id}`, `${host}:1:2`]));
const LEADER: Observations = { isAgreed: true, isLeader: true, isGone: () => true };

test("edited server.N lines change no member until a majority of the voters runs with them", () => {
  const alone = { ...LEADER, isAgreed: false };
  assert.equal(listingOf(nextServers(at("a", 1, 2, 3), at("a", 1, 4), alone)), "1, 2, 3");
});

test("a server that is not listed loses its vote, and is removed by the leader once it is gone", () => {
  const listed = at("a", 1, 4);
  const demoted = nextServers(at("a", 1, 2), listed, LEADER);
  assert.equal(listingOf(demoted), "1, 2 (observer), 4");
  assert.deepEqual(nextServers(demoted, listed, { ...LEADER, isGone: () => false }), demoted);
  assert.deepEqual(nextServers(demoted, listed, { ...LEADER, isLeader: false }), demoted);
  assert.equal(listingOf(nextServers(demoted, listed, LEADER)), "1, 4");
});

test("only the leader changes addresses, and never to a wildcard", () => {
  const listed = [...at("0.0.0.0", 1), ...at("b", 2)];
  const hosts = (isLeader: boolean): string[] =>
    nextServers(at("a", 1, 2), listed, { ...LEADER, isLeader }).map(({ host }) => host);
  assert.deepEqual(hosts(true), ["a", "b"]);
  assert.deepEqual(hosts(false), ["a", "a"]);
});

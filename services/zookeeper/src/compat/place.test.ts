import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { inProperties } from "@quorate/testkit/platform";

import { nameAfter } from "../ensemble/member-names.ts";
import { markConverted, repairConverted, unconvertedFiles } from "../migration/conversion.ts";
import { mayBeginEmpty, placeOf } from "./place.ts";
import { readZooConfig, type ZooConfig } from "./zoo-config.ts";

const HOST = "127.0.0.1";
const namesOf = (members: readonly { readonly name: string }[]): string => members.map(({ name }) => name).join();

/** Server 3 of three participants and an observer. */
function configure(t: TestContext): ZooConfig {
  const dataDir = mkdtempSync(path.join(tmpdir(), "quorate-membership-"));
  t.after(() => rmSync(dataDir, { recursive: true }));
  writeFileSync(path.join(dataDir, "myid"), "3");
  const servers = [1, 2, 3, 4].map((id) => `server.${id}=${HOST}:${id + 10}:${id + 20}${id === 4 ? ":observer" : ""}`);
  const file = path.join(dataDir, "zoo.cfg");
  writeFileSync(file, [`dataDir=${inProperties(dataDir)}`, "clientPort=1", ...servers].join("\n"));
  return readZooConfig(file);
}

test("the participants in zoo.cfg are the founders, and all its servers are members", (t) => {
  const { name, founders, members } = placeOf(configure(t), "token");
  assert.deepEqual([name, founders.join(), namesOf(members)], ["3", "1,2,3", "1,2,3,4"]);
});

test("a server that was removed rejoins under a new member name, and not as a founder", (t) => {
  const { founders, members } = placeOf(configure(t), "token", nameAfter(nameAfter("3")));
  assert.deepEqual([founders.join(), namesOf(members)], ["1,2,3", "1,2,3+3,4"]);
});

test("a saved cluster supplies the names, and zoo.cfg the addresses", (t) => {
  const founders = ["n2", "n3", "n7"];
  const saved = founders.map((name, port) => ({ name, host: "elsewhere", port }));
  const { members } = placeOf(configure(t), "token", "n3", { founders, members: saved });
  assert.deepEqual(
    members.map(({ name, port }) => `${name} ${port}`),
    ["n7 2", "1 11", "n2 12", "n3 13", "4 14"],
  );
});

test("a server refuses the data of another number, such as that of a single server", (t) => {
  assert.throws(() => placeOf(configure(t), "token", "1"), /has the data of server 1, not of server 3/);
});

test("with db.autocreate=false only a server with the file initialize founds an empty ensemble", (t) => {
  const config = { ...configure(t), createsTree: false };
  assert.equal(mayBeginEmpty(config), false);
  writeFileSync(path.join(config.dataDir, "initialize"), "");
  assert.equal(mayBeginEmpty(config), true);
});

test("the list of converted files survives damage to one copy, and does not hide later files", (t) => {
  const config = configure(t);
  const folder = path.join(config.dataDir, "version-2");
  mkdirSync(folder);
  writeFileSync(path.join(folder, "log.1"), "");
  markConverted(config);
  const list = path.join(config.dataLogDir, "quorate.replaced");
  writeFileSync(list, "");
  assert.deepEqual(repairConverted(config), [list]);
  writeFileSync(list, "");
  writeFileSync(path.join(folder, "log.2"), "");
  assert.deepEqual(unconvertedFiles(config), ["log.2"]);
});

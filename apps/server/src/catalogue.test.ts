import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { groupKinds } from "./backup/group-kinds.ts";
import { catalogue } from "./catalogue.ts";
import { NODE_PORTS, portBaseOf } from "./ports.ts";
import { sections } from "./settings/table.ts";

function repeated<T>(all: readonly T[]): readonly T[] {
  return all.filter((each, index) => all.indexOf(each) !== index);
}

function range(first: number, length: number = 1): readonly number[] {
  return Array.from({ length }, (_, index) => first + index);
}

test("no state machine mistakes a later release's command for one that it knows", async () => {
  for (const service of catalogue.filter(({ engines }) => engines.length > 0)) {
    const machine = (await service.load()).machine!(0)!;
    // A command's type tag is its first byte, or its second byte if the first is a general tag.
    for (const command of [[], [99], [99, 0], [2, 99, 99]]) {
      const isClientsRequest = service.name === "etcd" && command[0] === 2;
      const version = machine.versionOf!(Uint8Array.from(command));
      assert.equal(version, isClientsRequest ? 1 : undefined, `${service.name}: ${command.join()}`);
    }
  }
});

test("no two services share a setting, a port or the id of a group", () => {
  assert.deepEqual(repeated([...sections.values()].flatMap((table) => Object.keys(table))), []);
  const ports = [...NODE_PORTS, ...catalogue.flatMap((service) => service.ports)];
  const offsets = ports.map(({ offset }) => offset);
  assert.deepEqual(repeated(offsets), []);
  assert.ok(7500 + Math.max(...offsets) < portBaseOf(7500, 1));
  const ids = catalogue.flatMap(({ groupId, groupCount }) => range(groupId, groupCount));
  assert.deepEqual(repeated(ids), []);
  assert.ok(Math.max(...ids) < 100, "higher ids belong to applications");
});

test("each replicated service has a state machine for recover", async () => {
  const kindOf = await groupKinds();
  for (const { name, groupId, engines } of catalogue) {
    assert.equal(kindOf(groupId)?.name, engines.length > 0 ? name : undefined);
  }
});

test("the reference page of the settings is what npm run generate writes", () => {
  const inRoot = (file: string) => fileURLToPath(new URL(`../../../${file}`, import.meta.url));
  const page = execFileSync(process.execPath, [inRoot("tools/settings-page.mjs"), "--print"]);
  assert.equal(fs.readFileSync(inRoot("docs/reference/settings.md"), "utf8"), page.toString());
});

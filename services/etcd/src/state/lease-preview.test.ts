import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { ALARM } from "./alarms.ts";
import type { AuthChange } from "./auth/auth-changes.ts";
import { commandOf } from "./auth/guard.ts";
import { alarmCommand, authCommand, expireCommand, keepAliveCommand } from "./commands.ts";
import { grant, op, put, remove, revoke, run, txn } from "./requests.fixture.ts";
import { EtcdStore } from "./store.ts";

test("the preview predicts grants and renewals, even behind an expiry that an earlier renewal has cancelled", () => {
  const store = new EtcdStore();
  run(store, grant("a", 5), grant("b", 5), grant("c", 5));
  const preview = store.preview();
  const types = [
    revoke("c"),
    keepAliveCommand("a"),
    expireCommand(["a", "b"].map((id) => ({ id, renewals: 0 }))),
    grant("d"),
    ...["a", "b", "c", "d"].map(keepAliveCommand),
  ].map((command) => preview.next(command)?.type.replace("lease", "") ?? "-");
  assert.equal(types.join(" "), "- KeepAlive - Grant KeepAlive - - KeepAlive");
});

/** Each user may write the key with the user's name. */
function users(): readonly Uint8Array[] {
  const changes = ["root", "ann", "bob"].flatMap((name): AuthChange[] => [
    { type: "addUser", name, password: "hash" },
    { type: "addRole", name },
    { type: "grantPermission", name, permission: { key: name, rangeEnd: "", allows: "write" } },
    { type: "grantRole", name, role: name },
  ]);
  return [...changes, { type: "enable", secret: "secret" } as const].map(authCommand);
}

function commandFor(random: Random, authRevision: number): Uint8Array {
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
  const [user, lease] = [pick(["root", "ann", "bob"]), pick(["a", "b", "c"])];
  const rare = [
    authCommand({ type: "deleteRole", name: "ann" }),
    alarmCommand({ raised: true, member: "1", kind: ALARM.corrupt }),
    grant(lease, 1e12),
    revoke(lease),
    Uint8Array.of(5, 0xff),
  ];
  const command = pick([
    pick(rare),
    grant(lease, random.below(9)),
    keepAliveCommand(lease),
    keepAliveCommand(lease),
    expireCommand([{ id: lease, renewals: random.below(3) }]),
    put(user, "v", { lease }),
    txn({ success: [op.put(user, "v", { lease })] }),
    remove(user),
  ]);
  return commandOf({ user, authRevision }, command);
}

test("a previewed result equals the result of applying the command, apart from the revision", () => {
  let previewed = 0;
  for (let seed = 1; seed <= 200; seed++) {
    const [random, store] = [new Random(seed), new EtcdStore()];
    if (seed % 2 === 0) run(store, ...users());
    const next = () => commandFor(random, store.accounts.revision);
    run(store, ...Array.from({ length: 8 }, next));
    const commands = Array.from({ length: 20 }, next);
    const [preview, digest] = [store.preview(), store.digest()];
    const results = commands.map((command) => preview.next(command));
    assert.equal(store.digest(), digest);
    for (const [i, command] of commands.entries()) {
      const result = { ...store.apply(command), revision: 0 };
      if (results[i] === undefined) continue;
      assert.deepEqual({ ...results[i], revision: 0 }, result, `seed ${seed}, command ${i}`);
      previewed++;
    }
  }
  assert.ok(previewed > 200, `${previewed} results`);
});

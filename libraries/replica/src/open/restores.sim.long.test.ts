/** Each test takes a cluster of `open` through a backup and a restore, in virtual time. */

import assert from "node:assert/strict";

import {
  backupWith,
  bytesOf,
  eventually,
  execute,
  type Member,
  membersOf,
  scenario,
  sleep,
  started,
} from "./simulated.fixture.ts";

scenario("a survivor's backup gives each unconfirmed command its own version", async (context) => {
  const [a, b] = await started(membersOf(context, "ab"));
  await execute(a, "x");
  await b.lines();
  // This member goes on accepting entries, but applies none.
  Object.defineProperty(b.replica!["parts"].applier, "isBusy", { value: true });
  await execute(a, "y");
  for (const { replica } of [a, b]) Object.assign(replica!["parts"].group["replica"].execution.state, { supported: 2 });
  await eventually(() => a.replica!.status().version === 2);
  await execute(a, "z");
  const backup = await b.run((replica) => bytesOf(replica.backup({ survivor: true })));
  const [c] = membersOf(context, "c", { restoreFrom: () => backup }) as [Member];
  c.version = 2;
  await started([c]);
  assert.deepEqual(await c.lines(), ["x/1", "y/1", "z/2"]);
  // A crash may set the machine back to the middle of the backup's commands, which are in no entry of the new log.
  c.stop();
  c.ledger = { position: 2, lines: ["x/1", "y/1"], noise: 0 };
  c.start();
  assert.deepEqual(await c.lines(), ["x/1", "y/1", "z/2"]);
});

scenario("a survivor's backup does not repeat commands that its machine has stored", async (context) => {
  const [a, b] = await started(membersOf(context, "ab"));
  await b.run((replica) => replica.snapshot());
  // This member's disk does not learn that the command is committed.
  Object.defineProperty(b.replica!["parts"].group["replica"]["storedCommit"], "onIdle", { value() {} });
  await execute(b, "x");
  b.ledger = structuredClone(b.machine!.state);
  a.stop();
  b.start();
  const backup = await b.run((replica) => bytesOf(replica.backup({ survivor: true })));
  const [c] = await started(membersOf(context, "c", { restoreFrom: () => backup }));
  assert.deepEqual(await c.lines(), ["x/1"]);
});

scenario("a member that has lost its log says that it is no survivor", async (context) => {
  const [a] = membersOf(context, "abc") as [Member];
  a.start();
  await assert.rejects(
    a.run((replica) => replica.backup({ survivor: true })),
    /has no state/,
  );
});

/** Starts a member, after a crash if it is running, with this backup in `restoreFrom` or without the option. */
function startWith(member: Member, backup: Uint8Array[] | undefined): void {
  member.settings = { ...member.settings, restoreFrom: backup && (() => backup) };
  member.start();
}

for (const protocol of ["raft", "paxos", "zab"] as const) {
  scenario(`on ${protocol}, calls that come before the last founder see the backup's state`, async (context) => {
    const backup = await backupWith(context, "Ada");
    const [a, b, c] = membersOf(context, "abc", { protocol }) as [Member, Member, Member];
    b.isStored = false;
    for (const member of [a, b]) startWith(member, backup);
    const reads = [a, b].flatMap((member) =>
      [false, true].map((stale) => member.run((replica) => replica.read(({ state }) => state.lines[0], { stale }))),
    );
    const booking = b.run((replica) => replica.execute("Bob"));
    await sleep(3000);
    startWith(c, backup);
    assert.deepEqual(await Promise.all([...reads, booking]), ["Ada", "Ada", "Ada", "Ada", 2]);
  });

  scenario(`on ${protocol}, the initial state outlives a machine's disk, and a whole member's`, async (context) => {
    const backup = await backupWith(context, "initial");
    const [a, b, c] = await started(membersOf(context, "abc", { protocol, restoreFrom: () => backup }));
    await b.run((replica) => replica.snapshot());
    await execute(a, "x");
    c.stop();
    assert.equal(c.snapshots.length, 0);
    c.ledger = { position: 0, lines: [], noise: 0 };
    startWith(c, undefined);
    assert.deepEqual(await c.lines(), ["initial", "x/1"]);
    for (const given of [backup, undefined]) {
      b.wipe();
      b.restores = 0;
      startWith(b, given);
      assert.deepEqual([await b.lines(), b.restores], [["initial", "x/1"], 1]);
    }
  });
}

for (const mistake of ["no backup", "another backup", "another version", "another protocol"]) {
  scenario(`nothing is founded while one founder has ${mistake}, and a restart corrects that`, async (context) => {
    const [backup, other] = [await backupWith(context, "x"), await backupWith(context, "y")];
    const members = membersOf(context, "abc", { restoreFrom: () => backup });
    const [a, , c] = members as [Member, Member, Member];
    if (mistake === "no backup") c.settings = {};
    else if (mistake === "another backup") c.settings = { restoreFrom: () => other };
    else if (mistake === "another version") c.version = 2;
    else c.settings = { ...c.settings, protocol: "zab" };
    for (const member of members) member.start();
    for (const member of [a, c])
      await assert.rejects(execute(member, "early"), { code: "unavailable", outcome: "never" });
    assert.match(a.logged.join(), /c was restored from another backup|c would found a cluster with other/);
    if (mistake === "another version") assert.match(a.logged.join(), /same `protocol` and `machine.version`/);
    assert.deepEqual([a.restores, c.restores], [0, 0]);
    Object.assign(c, { version: 1, settings: a.settings }).start();
    for (const member of members) assert.deepEqual(await member.lines(), ["x"]);
  });
}

scenario("the first command after an old backup has the version of the founders' code", async (context) => {
  const [old] = await started(membersOf(context, "o"));
  await execute(old, "x");
  const backup = await old.run((replica) => bytesOf(replica.backup()));
  const [a, b, c] = membersOf(context, "abc", { restoreFrom: () => backup }) as [Member, Member, Member];
  for (const member of [a, b, c]) member.version = 3;
  c.start();
  await eventually(() => c.replica);
  // This founder never reports its version, so the leader cannot raise the cluster's version after the founding.
  Object.defineProperty(c.replica!["parts"].group["replica"], "sendReport", { value() {} });
  for (const member of [a, b]) member.start();
  await execute(a, "y");
  assert.deepEqual(await a.lines(), ["x/1", "y/3"]);
});

for (const [survivor, cluster] of [
  [false, "quorate"],
  [true, "quorate"],
  [true, "renamed"],
] as const) {
  const kind = survivor ? "a survivor's" : "an ordinary";
  scenario(
    `a healthy cluster goes on if a wiped member starts as "${cluster}" with ${kind} backup`,
    async (context) => {
      const [a, , c] = await started(membersOf(context, "abc"));
      const backup = await a.run((replica) => bytesOf(replica.backup({ survivor })));
      c.wipe();
      c.settings = { cluster };
      startWith(c, backup);
      await eventually(() => c.logged.join().includes(cluster === "quorate" ? "needs no backup" : "another name"));
      await sleep(3000);
      await execute(a, "x");
      if (cluster === "renamed") c.wipe();
      c.settings = {};
      c.start();
      assert.deepEqual(await c.lines(), ["x/1"]);
      assert.match(c.logged.join(), /founds no cluster.*the `cluster` option/);
    },
  );
}

for (const protocol of ["raft", "paxos", "zab"] as const) {
  scenario(`on ${protocol}, members that a drill has stopped stay stopped, and can be recovered`, async (context) => {
    const [b, c, a] = await started(membersOf(context, "abc", { protocol }));
    const early = await a.run((replica) => bytesOf(replica.backup({ survivor: true })));
    a.wipe();
    await execute(b, "known to be committed");
    await sleep(1000);
    // This member's disk does not learn that the command is committed, so the backup must take it from the log.
    Object.defineProperty(b.replica!["parts"].group["replica"]["storedCommit"], "onIdle", { value() {} });
    await execute(b, "after the backup");
    a.members = {};
    startWith(a, early);
    await eventually(() => b.failure && c.failure);
    a.stop();
    b.ledger = { position: 0, lines: [], noise: 0 };
    for (const member of [b, c]) member.start();
    await assert.rejects(execute(b, "sold twice"), /has replaced the old one/);
    await assert.rejects(
      c.run((replica) => replica.read(() => 0, { stale: true })),
      /has replaced the old one/,
    );
    assert.equal(b.replica!.position, 1, "the position, by which an operator chooses a survivor, includes the log");
    assert.match(b.logged.join(), /the disk of \w takes no part. It may be intact/);
    const backup = await b.run((replica) => bytesOf(replica.backup({ survivor: true })));
    const [d] = await started(membersOf(context, "d", { restoreFrom: () => backup }));
    assert.deepEqual(await d.lines(), ["known to be committed/1", "after the backup/1"]);
  });
}

for (const cluster of ["quorate", "renamed"]) {
  scenario(`two old disks that return to the recovered cluster "${cluster}" acknowledge nothing`, async (context) => {
    const members = await started(membersOf(context, "abc"));
    const [a, ...lost] = members;
    await execute(a, "x");
    const disks = lost.map(({ blocks, ledger, settings }) => ({ blocks, ledger, settings }));
    const backup = await a.run((replica) => bytesOf(replica.backup({ survivor: true })));
    for (const member of members) Object.assign(member, { settings: { cluster, restoreFrom: () => backup } }).wipe();
    await started(members);
    for (const [i, member] of lost.entries()) Object.assign(member, disks[i]).start();
    for (const member of lost) await assert.rejects(execute(member, "sold twice"));
    if (cluster === "renamed")
      for (const { failure } of lost) assert.match(failure!.message, /has replaced the old one/);
    assert.equal(a.failure, undefined);
    a.stop();
    for (const member of lost) member.start();
    for (const member of lost) await assert.rejects(execute(member, "sold twice"), /has replaced the old one/);
  });
}

scenario("an old member that waits for its successor does not serve when that falls silent", async (context) => {
  const members = await started(membersOf(context, "abc"));
  const [a, b, c] = members;
  const [oldB, oldC] = [b, c].map(({ blocks, ledger, settings }) => ({ blocks, ledger, settings }));
  const backup = await a.run((replica) => bytesOf(replica.backup({ survivor: true })));
  for (const member of members) Object.assign(member, { settings: { restoreFrom: () => backup } }).wipe();
  await started(members);
  for (const member of [b, c]) member.stop();
  // The successor loses its leader, so it cannot take the old member back.
  await sleep(3000);
  Object.assign(b, oldB).start();
  await eventually(() => b.logged.join().includes("has replaced the old one"));
  assert.doesNotMatch(b.logged.join(), /never serves its data again/);
  a.stop();
  Object.assign(c, oldC).start();
  await assert.rejects(execute(c, "sold twice"));
  await assert.rejects(
    b.run((replica) => replica.read(() => 0, { stale: true })),
    /has replaced the old one/,
  );
  assert.equal(b.failure, undefined);
});

scenario(
  "old members stop when they meet a successor that does not list them, two recoveries later",
  async (context) => {
    const [a, b, c] = await started(membersOf(context, "abc"));
    await execute(a, "x");
    for (const member of [b, c]) member.stop();
    for (let i = 0; i < 2; i++) {
      const backup = await a.run((replica) => bytesOf(replica.backup({ survivor: true })));
      a.wipe();
      a.members = {};
      startWith(a, backup);
      await a.lines();
    }
    for (const member of [b, c]) member.start();
    await eventually(() => b.failure && c.failure);
    for (const { failure } of [b, c]) assert.match(failure!.message, /has replaced the old one/);
    await execute(a, "y");
    assert.deepEqual(await a.lines(), ["x/1", "y/1"]);
  },
);

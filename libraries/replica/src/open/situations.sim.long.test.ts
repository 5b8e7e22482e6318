/** Each test takes a cluster of `open` through one situation that an operator meets, in virtual time. */

import assert from "node:assert/strict";

import {
  addressesOf,
  bytesOf,
  eventually,
  execute,
  Member,
  membersOf,
  type Replica,
  scenario,
  sleep,
  started,
} from "./simulated.fixture.ts";

const PROTOCOLS = ["raft", "paxos", "zab"] as const;

const votersOf = ({ replica }: Member): string =>
  replica!.members.flatMap(({ name, isVoter }) => (isVoter ? [name] : [])).join("");

// Members.

scenario("an address that the transport rejects costs only that member, and can be corrected", async (context) => {
  const members = membersOf(context, "abc");
  const [a] = await started(members);
  await a.run((replica) => replica.addMember("d", "mistyped"));
  await started(members);
  await execute(a, "x");
  assert.ok(a.logged.some((line) => line.startsWith("d cannot be reached")));
  const d = new Member(context, "d", {});
  d.members = a.members;
  d.start();
  await a.run((replica) => replica.updateMember("d", { address: d.address }));
  assert.deepEqual(await d.lines(), ["x/1"]);
});

scenario("a member moves, although the others' options have its old address", async (context) => {
  const [a, b, c] = await started(membersOf(context, "abc"));
  c.address += "'";
  await a.run((replica) => replica.updateMember(c.name, { address: c.address }));
  c.start();
  await eventually(() => c.lines().catch(() => false));
  b.stop();
  await execute(a, "x");
});

scenario("no live voter can be removed, demoted or moved just after another has died", async (context) => {
  const [a, b, c] = await started(membersOf(context, "abc"));
  c.stop();
  for (const change of [
    (replica: Replica) => replica.removeMember(b.name),
    (replica: Replica) => replica.updateMember(b.name, { isVoter: false }),
    (replica: Replica) => replica.updateMember(b.name, { address: "at-nowhere" }),
  ]) {
    await assert.rejects(a.run(change), { code: "refused", outcome: "never", message: RegExp(`from ${c.name}`) });
  }
  await b.run((replica) => replica.removeMember(c.name));
  await execute(a, "x");
});

scenario("a read replica that has died or hangs is not promoted while a voter is down", async (context) => {
  const [a, , c] = await started(membersOf(context, "abc"));
  const d = new Member(context, "d", {});
  d.members = a.members;
  await a.run((replica) => replica.addMember("d", d.address, { isVoter: false }));
  await started([d]);
  c.stop();
  const promote = () => a.run((replica) => replica.updateMember("d", { isVoter: true, timeoutMs: 5000 }));
  d.hangs = true;
  await execute(a, "x");
  await eventually(() => d.replica!.status().fault);
  await assert.rejects(promote(), { code: "unavailable", outcome: "never" });
  d.hangs = false;
  await eventually(() => d.replica!.status().fault === undefined);
  d.stop();
  await assert.rejects(promote(), { code: "refused" });
  await started([d]);
  await promote();
  await execute(a, "y");
});

scenario("a member whose vote the cluster needs cannot be given another address", async (context) => {
  const [a, b] = await started(membersOf(context, "ab"));
  await assert.rejects(
    a.run((replica) => replica.updateMember(b.name, { address: "at-nowhere" })),
    { code: "refused", message: /Change `members`/ },
  );
});

scenario("of two removals that are only safe alone, one is refused", async (context) => {
  const members = membersOf(context, "abcd");
  await started(members);
  const [a, b, c, d] = members as [Member, Member, Member, Member];
  await a.run((replica) => replica.transferLeadership("a"));
  d.stop();
  // The second request leaves only when the first has been committed, but its readiness check has counted the removed
  // member.
  const second = a.run(async (replica) => {
    const { group } = replica["parts"];
    const checkReadiness = group.checkReadiness.bind(group);
    group.checkReadiness = async (names: readonly string[], needed: number) => {
      group.checkReadiness = checkReadiness;
      const readiness = await checkReadiness(names, needed);
      await replica.removeMember(b.name);
      return readiness;
    };
    await replica.removeMember(c.name);
  });
  await assert.rejects(second, { code: "refused" });
  assert.equal(votersOf(a), "acd");
});

scenario("a new member votes only when it has the state, so that its predecessor can go", async (context) => {
  const [a, b] = membersOf(context, "ab") as [Member, Member];
  await started([a, b]);
  await execute(a, "x");
  await a.run((replica) => replica.removeMember("b"));
  const c = new Member(context, "c", {});
  c.members = addressesOf([a]);
  a.snapshotMs = 2000;
  c.start();
  await a.run((replica) => replica.addMember("c", c.address));
  await eventually(() => votersOf(a) === "ac");
  assert.deepEqual([c.restores, c.snapshots.length], [1, 1]);
  await a.run((replica) => replica.removeMember("a"));
  a.stop();
  c.start();
  assert.deepEqual(await c.lines(), ["x/1"]);
});

scenario("a new member whose machine hangs gets no vote, even if its state is in memory", async (context) => {
  const members = membersOf(context, "abcd");
  for (const member of members) member.isStored = false;
  const d = members.pop()!;
  for (const member of members) member.members = addressesOf(members);
  const [a] = await started(members);
  await execute(a, "x");
  d.hangs = true;
  d.start();
  await a.run((replica) => replica.addMember("d", d.address));
  await sleep(2500);
  assert.equal(votersOf(a), "abc");
  d.hangs = false;
  await eventually(() => votersOf(a) === "abcd");
});

scenario("a voter whose machine hangs does not count as working before a removal", async (context) => {
  const [a, b, c] = await started(membersOf(context, "abc"));
  c.hangs = true;
  await execute(a, "x");
  await eventually(() => c.replica!.status().fault);
  const removing = a.run((replica) => replica.removeMember(b.name, { timeoutMs: 1000 }));
  await assert.rejects(removing, { code: "unavailable", outcome: "never", message: RegExp(`${c.name} cannot serve`) });
});

scenario("a member that never votes serves calls, and stays so with a new disk", async (context) => {
  const [a] = await started(membersOf(context, "abc"));
  const d = new Member(context, "d", {});
  d.members = a.members;
  d.start();
  await a.run((replica) => replica.addMember("d", d.address, { isVoter: false }));
  await execute(d, "x");
  d.wipe();
  d.start();
  assert.deepEqual(await d.lines(), ["x/1"]);
  await sleep(2000);
  assert.equal(votersOf(a), "abc");
});

// States that differ.

scenario("a member whose digest differs says so, and takes the majority's state", async (context) => {
  const [a, b] = await started(membersOf(context, "abc"));
  await execute(a, "x");
  a.machine!.state.lines.push("wrong");
  await eventually(() => a.replica!.status().fault);
  assert.deepEqual(await a.lines(), ["x/1"]);
  assert.match(a.logged.join(), /the state differs from that of/);
  assert.deepEqual([a.restores, b.restores, a.replica!.status().fault], [1, 0, undefined]);
});

scenario("a disputed state is not copied to a new disk, with which it would outvote the right one", async (context) => {
  const [a, b, c] = await started(membersOf(context, "abc"));
  c.wipe();
  a.machine!.state.noise = 1;
  await execute(a, "x");
  await eventually(() => a.replica!.status().fault && b.replica!.status().fault);
  c.start();
  await sleep(8000);
  assert.equal(c.restores, 0);
});

scenario("a member with a new disk passes no health check until it votes", async (context) => {
  const [a, , c] = await started(membersOf(context, "abc"));
  await execute(a, "x");
  Object.assign(c, { snapshotMs: 3000 }).wipe();
  await started([c]);
  assert.equal(votersOf(c), "abc");
});

scenario("a follower that asks for a transfer of the leadership learns of its success", async (context) => {
  const [, b, c] = await started(membersOf(context, "abc"));
  assert.equal(await b.run((replica) => replica.transferLeadership(c.name)), c.name);
});

scenario("a release that adds a digest does not make the first member with it look wrong", async (context) => {
  const members = membersOf(context, "abc");
  const [a, b, c] = await started(members);
  for (const { machine } of [b, c]) Object.assign(machine!, { digest: undefined });
  await execute(a, "x");
  await sleep(6000);
  assert.deepEqual(
    members.flatMap(({ logged }) => logged),
    [],
  );
});

scenario(
  "a new version holds from one position, once all members have it, and older code then stops",
  async (context) => {
    const members = membersOf(context, "abc");
    const [a, b, c] = await started(members);
    for (const member of members) {
      await execute(b, `before ${member.name}`);
      member.version = 2;
      member.ledger = { position: 0, lines: [], noise: 0 };
      await started([member]);
    }
    await eventually(() => b.replica!.status().version === 2);
    await execute(b, "after");
    for (const member of members)
      assert.deepEqual(await member.lines(), ["before a/1", "before b/1", "before c/1", "after/2"]);
    c.version = 1;
    c.start();
    await eventually(() => c.failure);
    assert.match(c.failure!.message, /the cluster version is 2/);
    await execute(a, "x");
  },
);

scenario("the first command of a new cluster has the machine's version", async (context) => {
  const members = membersOf(context, "abc");
  for (const member of members) {
    member.version = 3;
    member.start();
  }
  await Promise.all(members.map((member) => execute(member, "x")));
  assert.deepEqual(await members[0]!.lines(), ["x/3", "x/3", "x/3"]);
});

scenario("a new cluster gets its founders' version although one of them has stopped", async (context) => {
  const members = membersOf(context, "abc");
  const [a, , c] = members as [Member, Member, Member];
  for (const member of members) {
    member.version = 3;
    member.start();
  }
  await eventually(() => c.replica);
  // This member helps to found the cluster, but never reports its version.
  Object.defineProperty(c.replica!["parts"].group["replica"], "sendReport", { value() {} });
  await execute(a, "x");
  assert.deepEqual(await a.lines(), ["x/3"]);
});

scenario("the data with which a cluster was founded outlives each founder's disks", async (context) => {
  const members = membersOf(context, "abc");
  for (const member of members) member.ledger.lines.push("initial");
  const [a, b, c] = await started(members);
  await execute(a, "x");
  await eventually(() => c.snapshots.length > 0);
  b.wipe();
  await started([b]);
  a.ledger = structuredClone(a.machine!.state);
  await started([a]);
  assert.equal(a.restores, 0);
  c.stop();
  c.ledger = { position: 0, lines: [], noise: 0 };
  c.start();
  for (const member of [b, c]) assert.deepEqual(await member.lines(), ["initial", "x/1"]);
});

for (const position of [1, 1000]) {
  scenario(
    `position ${position} is not trusted beside an empty log, also after a crash in the restore`,
    async (context) => {
      const [a, , c] = await started(membersOf(context, "abc", { checkpointBytes: 100 }));
      await execute(a, "x", "y".padEnd(500));
      c.wipe({ position, lines: ["foreign"], noise: 0 });
      c.start();
      await eventually(() => c.replica);
      c.machine!.restore = () => sleep(100).then(() => c.start());
      await eventually(() => c.restores > 0);
      await execute(c, "z");
      assert.deepEqual(await c.lines(), ["x/1", "y/1", "z/1"]);
    },
  );
}

scenario("a new member that has no state yet does not give its machine's data to another one", async (context) => {
  const [a] = await started(membersOf(context, "abc"));
  await execute(a, "x");
  const added = membersOf(context, "de");
  for (const member of added) {
    member.members = { ...a.members, ...member.members };
    member.ledger = { position: 1, lines: ["foreign"], noise: 0 };
    member.start();
  }
  const [d, e] = added as [Member, Member];
  await eventually(() => d.replica);
  // This member hears the others' reports, but no entries.
  Object.defineProperty(d.replica!["parts"].group["replica"].log, "onMessage", { value() {} });
  await a.run((replica) => replica.addMember("d", d.address));
  await a.run((replica) => replica.addMember("e", e.address));
  await eventually(() => e.replica!["parts"].group["replica"]["reports"]["received"].size === 4);
  assert.deepEqual(
    [
      await e.lines(),
      e.replica!["parts"].group["replica"]["reports"].sources.filter((id: string) => id.startsWith("d")),
    ],
    [["x/1"], []],
  );
});

scenario("a machine with data does not help to found a cluster, which would overwrite it", async (context) => {
  const members = membersOf(context, "abc");
  const ledger = { position: 5, lines: ["the last copy"], noise: 0 };
  members[0]!.ledger = ledger;
  for (const member of members) member.start();
  await assert.rejects(execute(members[1]!, "x"), { code: "unavailable", outcome: "never" });
  assert.equal(members[0]!.ledger, ledger);
  assert.match(members[0]!.logged.join(), /position 5, but the log is empty/);
});

// Slow machines.

scenario("a leader whose apply hangs hands over, says why it serves nothing, and closes", async (context) => {
  const [a, b] = await started(membersOf(context, "abc"));
  a.hangs = true;
  await execute(b, "x");
  await eventually(() => b.replica!.leader !== undefined && b.replica!.leader !== a.name);
  await assert.rejects(
    a.run((replica) => replica.read(() => 1, { timeoutMs: 100 })),
    /made no progress/,
  );
  assert.equal(a.replica!.status().queuedCommands, 1);
  await a.run((replica) => replica.close());
  assert.match(a.logged.join(), /still running/);
});

scenario("a new disk does not wait for the snapshot of a member whose machine hangs", async (context) => {
  const [a, b, c] = await started(membersOf(context, "abc"));
  b.hangs = true;
  await execute(a, "x");
  await sleep(5000);
  for (let i = 0; i < 3; i++) {
    c.wipe();
    c.start();
    assert.deepEqual(await c.lines(), ["x/1"]);
  }
});

scenario("a new disk gets a snapshot that takes longer than a minute to begin", async (context) => {
  const [a, b, c] = await started(membersOf(context, "abc"));
  await execute(a, "x");
  await eventually(() => a.snapshots.length > 0 && b.snapshots.length > 0);
  a.snapshotMs = b.snapshotMs = 90_000;
  c.wipe();
  c.start();
  await eventually(() => c.restores > 0);
});

scenario("members take turns with their snapshots", async (context) => {
  const members = membersOf(context, "abc", { checkpointBytes: 10_000 });
  for (const member of members) member.snapshotMs = 500;
  const [a] = await started(members);
  await eventually(() => members.every(({ snapshots }) => snapshots.length === 1));
  await execute(a, "x".padEnd(11_000));
  await eventually(() => members.every(({ snapshots }) => snapshots.length === 2));
  await Promise.all(members.map((member) => member.run((replica) => replica.snapshot())));
  const times = members
    .flatMap(({ snapshots }) => snapshots)
    .toSorted(([one], [other]) => one - other)
    .flat();
  assert.deepEqual([times.length, times], [18, times.toSorted((one, other) => one - other)]);
});

scenario("a leader hands over if commands pile up during its snapshot", async (context) => {
  const [a, b] = await started(membersOf(context, "abc"));
  a.snapshotMs = 2000;
  const stored = a.run((replica) => replica.snapshot());
  await eventually(() => a.replica!["parts"].applier.isPaused);
  await execute(b, ...Array.from({ length: 7 }, () => "x".padEnd(1 << 20)));
  await stored;
  assert.notEqual(b.replica!.leader, a.name);
});

scenario("a snapshot that is still being written counts with its whole size", async (context) => {
  const [a] = membersOf(context, "a", { checkpointBytes: 1000 }) as [Member];
  a.paddingBytes = 8 << 20;
  await started([a]);
  await execute(a, ...Array.from({ length: 30 }, () => "x".padEnd(20_000)));
  const { snapshotBytes, logBytes } = a.replica!.status();
  assert.deepEqual([a.snapshots.length, snapshotBytes > 8 << 20, logBytes > 500_000], [1, true, true]);
});

scenario("the leader's status shows a member that lags", async (context) => {
  const [a, b, c] = await started(membersOf(context, "abc"));
  c.stop();
  await execute(a, "x", "y");
  await sleep(2000);
  assert.deepEqual(
    new Set(a.replica!.status().followers),
    new Set([
      { name: b.name, isReachable: true, lagEntries: 0 },
      { name: c.name, isReachable: false, lagEntries: 2 },
    ]),
  );
  assert.deepEqual(b.replica!.status().followers, []);
});

for (const protocol of PROTOCOLS) {
  scenario(`on ${protocol}, the founders' data outlives a machine's disk before the first command`, async (context) => {
    const members = membersOf(context, "abc", { protocol });
    for (const member of members) member.ledger.lines.push("initial");
    const [, , c] = await started(members);
    await c.run((replica) => replica.snapshot());
    c.stop();
    c.ledger = { position: 0, lines: [], noise: 0 };
    c.start();
    assert.deepEqual(await c.lines(), ["initial"]);
  });

  scenario(`on ${protocol}, no old command can be replayed after a requested snapshot`, async (context) => {
    const members = await started(membersOf(context, "abc", { protocol }));
    await execute(members[0], "x");
    for (const member of members) await member.lines();
    await sleep(500);
    for (const member of members) {
      const { log, applied } = member.replica!["parts"].group["replica"];
      await member.run((replica) => replica.snapshot());
      assert.throws(() => log.entries(applied, applied), /the range is/);
    }
  });

  scenario(`on ${protocol}, a restart keeps no entries in memory that the machine has stored`, async (context) => {
    const members = membersOf(context, "ab", { protocol });
    const [a, b] = await started(members);
    await execute(a, "first");
    await b.run((replica) => replica.snapshot());
    await execute(a, ...Array.from({ length: 6 }, (_, i) => `${i}`.padEnd(1 << 20)));
    b.ledger = await b.run((replica) => replica.read(({ state }) => structuredClone(state)));
    await execute(a, "not stored");
    b.start();
    await eventually(() => b.replica);
    assert.throws(() => b.replica!["parts"].group["replica"].log.entries(4, 4), /the range is/);
    await eventually(() => execute(b, "last").then(() => true));
    assert.deepEqual([await b.lines(), b.restores], [await a.lines(), 0]);
  });

  scenario(`on ${protocol}, a survivor's backup has a command of whose commit it has not heard`, async (context) => {
    const [a, b, c] = await started(membersOf(context, "abc", { protocol }));
    b.stop();
    await execute(a, "x");
    a.machine!.apply = async () => (context.network.isolate(a.name), 0);
    await execute(a, "y");
    await assert.rejects(
      c.run((replica) => replica.backup({ timeoutMs: 1000 })),
      { code: "unavailable" },
    );
    const backup = await c.run((replica) => bytesOf(replica.backup({ survivor: true })));
    assert.deepEqual(c.machine!.state.lines, ["x/1"]);

    const [, e] = await started(membersOf(context, "de", { protocol, restoreFrom: () => backup }));
    await execute(e, "z");
    assert.deepEqual([await e.lines(), e.replica!.position], [["x/1", "y/1", "z/1"], 3]);
  });
}

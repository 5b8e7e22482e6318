import assert from "node:assert/strict";
import { test } from "node:test";

import type { GroupReport, NodeReport } from "@quorate/server/client";

import { parseReport } from "../../../server/dist/status/report-schema.js";
import { statusText, works } from "../status/status.ts";
import { groupsOf } from "../status/survey.ts";
import { diagnose } from "./checks.ts";

const NAMES = ["n1", "n2", "n3"];
const GIB = 2 ** 30;

type Changes = Partial<NodeReport> & { readonly group?: Partial<GroupReport> };

function reportOf(name: string, { group, ...changes }: Changes): NodeReport {
  const role = name === "n1" ? "leader" : "follower";
  const log = { role, term: 1, leader: "n1", commitIndex: 1, appliedIndex: 1, lastIndex: 1 };
  const state = { stats: {}, size: { bytes: 0, maxBytes: 2 * GIB } };
  return parseReport({
    name,
    version: "0.1.0",
    clusterId: "c",
    pid: 1,
    healthy: true,
    reason: "",
    uptimeMs: 1,
    members: [],
    peers: {},
    electionMs: 500,
    syncs: { medianMs: 1, p99Ms: 20 },
    groups: [{ name: "etcd", voters: NAMES, learners: [], ...log, ...state, ...group }],
    counters: { memoryBytes: 8 * GIB },
    ...changes,
  })!;
}

/**
 * Returns the findings for a healthy cluster after `changes` are applied to n3's report. If `changes` is undefined, n3
 * does not answer.
 */
function findingsWith(changes: Changes | undefined): readonly string[] {
  const nodes = NAMES.map((name) => {
    const own = name === "n3" ? changes : {};
    const endpoint = "h:1";
    return own ? { name, endpoint, report: reportOf(name, own) } : { name, endpoint, reason: "refused" };
  });
  return diagnose({ nodes, groups: groupsOf(nodes) }).flatMap(({ name, findings }) => {
    return findings.map(({ problem, remedy }) => `${name}: ${problem} => ${remedy}`);
  });
}

test("a healthy cluster has no finding", () => assert.deepEqual(findingsWith({}), []));

test("two clusters with the same name are reported as a problem, although each has a leader", () => {
  const nodes = NAMES.map((name) => {
    const changes = name === "n3" ? { clusterId: "d", group: { role: "leader", leader: "n3" } } : {};
    return { name, endpoint: "h:1", report: reportOf(name, changes) };
  });
  const seen = { nodes, groups: groupsOf(nodes) };
  assert.equal(works(seen), false);
  assert.doesNotMatch(
    statusText(seen, (_colour, text) => text),
    /etcd works/,
  );
});

test("without a quorum, the remedy is to found the cluster, to start members, or to recover the best disk", () => {
  const remedyWith = (changesOf: (name: string) => Changes): string | undefined => {
    const leaderless = { healthy: false, group: { role: "follower", leader: null } };
    const nodes = NAMES.map((name) => ({
      name,
      endpoint: "h:1",
      report: reportOf(name, { ...leaderless, ...changesOf(name) }),
    }));
    const [{ findings } = assert.fail()] = diagnose({ nodes, groups: groupsOf(nodes) });
    return findings.find(({ problem }) => problem.startsWith("no quorum"))?.remedy;
  };
  assert.match(
    remedyWith(() => ({ clusterId: "", absence: "empty" }))!,
    /run quorate init/,
  );
  assert.match(
    remedyWith((name) => (name === "n1" ? { absence: "outdated" } : {}))!,
    /^start a majority/,
  );
  assert.match(
    remedyWith((name) => (name === "n2" ? {} : { absence: "outdated" }))!,
    /of n1, n3 are .* If all volumes .* quorate resume\. Otherwise.* recover on n2$/,
  );
});

test("the members of a replaced cluster are told to join the new one or to recover, and not to wait", () => {
  const replaced = { healthy: false, absence: "clusterReplaced", group: { role: "follower", leader: null } } as const;
  const nodes = NAMES.map((name) => ({ name, endpoint: "h:1", report: reportOf(name, replaced) }));
  const [{ findings } = assert.fail()] = diagnose({ nodes, groups: groupsOf(nodes) });
  assert.equal(findings.length, NAMES.length + 1);
  for (const { remedy } of findings) assert.match(remedy, /^if the new cluster is the right one.*quorate recover/);
});

test("a quota that is derived from the heap size causes no advice to add memory", () => {
  const size = { bytes: 0, maxBytes: 4 * GIB };
  const findings = findingsWith({ group: { name: "chubby", size } });
  assert.deepEqual(
    findings.filter((finding) => finding.startsWith("quotas")),
    [],
  );
});

const certificate = { use: "peers", subject: "CN=n3", leftMs: 7_200_000, isNearEnd: true };
const CASES: readonly (readonly [Changes | undefined, RegExp])[] = [
  [undefined, /^members: n3 at h:1 does not answer.* => start it/],
  [{ failures: { ethereum: "no space" } }, /^members: ethereum has failed on n3: no space/],
  [{ clusterId: "d" }, /^members: .* 2 different clusters: n1, n2 in c; n3 in d => check the endpoints/],
  [{ movedTo: "h:2" }, /^members: n3 has the address h:2 .* => run quorate members update n3 --address h:2/],
  [{ version: "0.2.0" }, /^versions: .*0.1.0 on n2, 0.2.0 on n3 => finish the upgrade/],
  [{ group: { supportedVersion: 2 } }, /^versions: etcd has cluster version 1; .* upgrade of n1, n2/],
  [{ stats: { ethereum: { peersWithOtherEvm: 1 } } }, /^versions: n3 has 1 peer with another version of the EVM/],
  [{ stats: { ethereum: { blocksRejected: 2 } } }, /^versions: n3 has rejected 2 blocks/],
  [{ differences: ["--max-txn-ops is 1 on n1, but 2 on n3"] }, /^settings: --max-txn-ops is 1/],
  [{ electionMs: 900 }, /^settings: --election-ms is 500 on n1, 500 on n2, 900 on n3/],
  [{ wrongClocksMs: { n2: -599_990 } }, /^clocks: the clock of n2 is 10 min 0 s behind/],
  [{ syncs: { medianMs: 5, p99Ms: 400 } }, /^disks: a sync on n3 .* --election-ms 2000 /],
  [{ syncs: { medianMs: 120, p99Ms: 130 } }, /^disks: a sync on n3 takes 120 ms/],
  [{ roundTripsMs: { n1: 2, n2: 300 } }, /^round trips: .*n3 to n2 takes 300 ms.* --election-ms 3000 /],
  [{ linkErrors: { n1: "no answer" } }, /^links: n3 cannot connect to n1: no answer => .* firewall/],
  [{ linkErrors: { n1: "another node answers at ::1" } }, /^links: .* => correct n1's address/],
  [{ resources: { diskFreeBytes: GIB, shortages: {} } }, /^resources: .* give it 7680 MiB more/],
  [{ resources: { shortages: { memory: "only 1 MiB" } } }, /^resources: n3 has only 1 MiB => raise/],
  [{ certificates: [certificate] }, /^certificates: .*CN=n3.* expires in 2 h.* replace the files on n3/],
  [{ counters: { memoryBytes: GIB } }, /^quotas: n3 has 1024 MiB .*etcd 2048 MiB => give it 6656 MiB/],
  [{ group: { size: { bytes: GIB, maxBytes: GIB } } }, /^quotas: etcd uses 1024 MiB of 1024 MiB/],
  [
    { group: { size: { bytes: 2 * GIB, maxBytes: 999 * GIB, memoryBytes: GIB, maxMemoryBytes: GIB } } },
    /^quotas: etcd uses 1024 MiB of 1024 MiB in memory/,
  ],
];

test("each fault of one member is one finding, with its remedy", () => {
  for (const [changes, expected] of CASES) {
    const findings = findingsWith(changes);
    assert.equal(findings.length, 1, `${expected}: ${findings.join("\n")}`);
    assert.match(findings[0]!, expected);
  }
});

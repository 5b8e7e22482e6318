/** Runs members with default addresses on two hosts, which are network namespaces with the interfaces of a platform. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { describe, test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { formatAddress } from "@quorate/net";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { inOwnNamespaces } from "@quorate/testkit/hosts";
import { Program } from "@quorate/testkit/programs";

import type { MeshOptions } from "./options.ts";

const MEMBER = fileURLToPath(new URL("./networks.fixture.js", import.meta.url));
const DEADLINE_MS = 90_000;
/** Keeps a host's namespaces alive until its input closes. */
const HOLDER = inOwnNamespaces(["sh", "-c", "echo ready; exec cat"]);

/** In both fields, `N` stands for the host's number, 1 or 2. */
interface Platform {
  /** The address at which the other host reaches this one. */
  readonly ip: string;
  /** Commands that configure a host. Its first interface, `eth0`, leads nowhere, and `eth1` leads to the other host. */
  readonly setup: readonly string[];
}

const PLATFORMS = {
  ECS: { ip: "10.0.0.N", setup: ["ip address add 169.254.172.2/22 dev eth0", "ip address add 10.0.0.N/24 dev eth1"] },
  "Fly.io": {
    ip: "fdaa::N",
    setup: [
      "ip address add 172.19.N.2/29 dev eth0",
      "ip route add default dev eth0",
      "ip address add 2001:db8:N::1/127 dev eth0 nodad",
      "ip address add fdaa::N/112 dev eth1 nodad",
    ],
  },
  "Docker with two networks and without IPv6": {
    ip: "172.20.0.N",
    setup: [
      "echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6",
      "ip address add 172.17.0.2/16 dev eth0",
      "ip route add default dev eth0",
      "ip address add 172.20.0.N/16 dev eth1",
    ],
  },
  "Kubernetes with both address families": {
    ip: "10.244.N.5",
    setup: [
      "ip address add 10.244.N.5/32 dev eth1",
      "ip route add default dev eth1",
      "ip address add fd00::N/64 dev eth1 nodad",
    ],
  },
  "Kubernetes with IPv6 only": {
    ip: "fd00::N",
    setup: ["ip address add 169.254.172.2/22 dev eth0", "ip address add fd00::N/64 dev eth1 nodad"],
  },
} satisfies Record<string, Platform>;

async function twoHosts(t: TestContext, { ip, setup }: Platform) {
  const launch = ([program, ...args]: readonly string[]): Program => {
    // The variable lets a name in the hosts file have several addresses.
    const launched = new Program(program!, args, { RESOLV_MULTI: "on" });
    atEnd(t, () => launched.killed());
    return launched;
  };
  const holders = [launch(HOLDER!), launch(HOLDER!)];
  for (const holder of holders) await holder.prints(/ready/);
  const enter = (host: number) => ["--net", "--mount", `--target=${holders[host - 1]!.pid}`];
  const shell = (host: number, ...lines: string[]) =>
    execFileSync("nsenter", [...enter(host), "sh", "-ec", lines.join("\n")]);
  const of = (host: number, text: string): string => text.replace("N", `${host}`);

  const etc = temporaryDirectory(t);
  /** Sets the addresses that the seed's name lists. */
  const list = (...ips: string[]) =>
    fs.writeFileSync(path.join(etc, "hosts"), ips.map((each) => `${each} web.internal\n`).join(""));
  list();
  fs.writeFileSync(path.join(etc, "nsswitch.conf"), "hosts: files\n");
  const mounts = fs.readdirSync(etc).map((file) => `mount --bind ${etc}/${file} /etc/${file}`);
  for (const host of [1, 2]) shell(host, ...mounts, "ip link add eth0 type veth peer nowhere");
  shell(1, `ip link add eth1 type veth peer eth1 netns ${holders[1]!.pid}`);
  const ups = ["lo", "eth0", "nowhere", "eth1"].map((link) => `ip link set ${link} up`);
  for (const host of [1, 2]) shell(host, ...ups, ...setup.map((line) => of(host, line)));
  // The kernel takes up to a second to bring a link up.
  for (const host of [1, 2])
    await holders[0]!.until("the link is up", () => shell(host, "ip link show eth1").includes("state UP"));

  const ips = [of(1, ip), of(2, ip)] as const;
  const start = (host: number, options: Partial<MeshOptions> = {}): Program => {
    const all = { name: `web-${host}`, seeds: ["web.internal"], secret: "a secret of the mesh", ...options };
    return launch(["nsenter", ...enter(host), process.execPath, MEMBER, JSON.stringify(all)]);
  };
  const expectMesh = async (...members: Program[]): Promise<void> => {
    const addresses = ips.map((host) => formatAddress({ host, port: 7946 })).join(" ");
    for (const line of [`${addresses}: 2 starts, 2 online`, `Socket.IO at ${addresses}`]) {
      for (const each of members) await each.until(line, () => each.lines.includes(line), DEADLINE_MS);
    }
    for (const { stdout } of members) assert.doesNotMatch(stdout, /has left/);
  };
  return { ips, list, shell, start, expectMesh };
}

const skip = HOLDER === undefined && "only root on Linux can make the network namespaces";

describe("members on two hosts", { skip, concurrency: 3 }, () => {
  for (const [name, platform] of Object.entries(PLATFORMS)) {
    test(`${name}: they form a mesh if the name lists both from the start`, async (t) => {
      const { ips, list, start, expectMesh } = await twoHosts(t, platform);
      list(...(name.includes("both address families") ? ["fd00::1", "fd00::2"] : []), ...ips);
      await expectMesh(start(1), start(2));
    });

    test(`${name}: the second joins with the data if the name lists only instances that are ready`, async (t) => {
      const { ips, list, start, expectMesh } = await twoHosts(t, platform);
      const first = start(1);
      await first.prints(/1 starts/);
      list(ips[0]);
      const second = start(2);
      await expectMesh(first, second);
      assert.deepEqual([second.lines[0], second.stderr], ["joined with 1 starts", ""]);
    });
  }

  test("they merge if both have started before the name resolved", async (t) => {
    const { ips, list, start, expectMesh } = await twoHosts(t, PLATFORMS["Fly.io"]);
    const members = [start(1), start(2)];
    for (const each of members) await each.prints(/1 starts/);
    list(ips[0]);
    await expectMesh(...members);
  });

  test("a member without seeds takes the address at which the first other member reaches it", async (t) => {
    const { ips, start, expectMesh } = await twoHosts(t, PLATFORMS["Fly.io"]);
    const first = start(1, { seeds: [] });
    await first.prints(/1 starts/);
    await expectMesh(first, start(2, { seeds: [ips[0]] }));
  });

  test("the address that the name lists wins over the one from which connections leave", async (t) => {
    const setup = [
      ...PLATFORMS.ECS.setup,
      "ip address add 10.0.1.N/32 dev eth1",
      "ip route add default dev eth1 src 10.0.0.N",
    ];
    const { ips, list, start, expectMesh } = await twoHosts(t, { ip: "10.0.1.N", setup });
    list(...ips);
    await expectMesh(start(1), start(2));
  });

  for (const floating of ["10.0.0.100/24", "10.0.0.100/32 label eth1:vip"]) {
    test(`a member does not take the floating address ${floating}, although that is the seed`, async (t) => {
      const { list, shell, start, expectMesh } = await twoHosts(t, PLATFORMS.ECS);
      shell(1, `ip address add ${floating} dev eth1`);
      list("10.0.0.100");
      const first = start(1);
      await first.prints(/1 starts/);
      await expectMesh(first, start(2));
    });
  }

  test("a seed that cannot connect back causes only a warning if a running member has answered", async (t) => {
    const { ips, list, shell, start, expectMesh } = await twoHosts(t, PLATFORMS.ECS);
    shell(1, "ip rule add to 10.0.0.2 ipproto tcp dport 7000 prohibit");
    // The seeds form their mesh first. If they met only through the newcomer, timing would decide how much data it
    // joins with.
    list(...ips);
    await expectMesh(start(1), start(2));
    const third = start(2, { name: "web-3", listen: "[::]:7000", seeds: ["10.0.0.1", "10.0.0.2"] });
    const warning = "10.0.0.1:7946: it cannot connect back to 10.0.0.2:7000";
    await third.until(warning, () => third.stderr.includes(warning), DEADLINE_MS);
    await third.prints(/joined with 2 starts/);
  });

  test("a join that times out names the address that the seed advertises", async (t) => {
    const { start } = await twoHosts(t, PLATFORMS.ECS);
    await start(1, { advertise: "172.17.0.1" }).prints(/1 starts/);
    const second = start(2, { seeds: ["10.0.0.1"], timeoutMs: 15_000 });
    assert.equal(await second.ended(DEADLINE_MS), 1);
    assert.match(second.stderr, /data has not arrived.*advertise 172\.17\.0\.1:7946/);
  });

  for (const [advertise, fault] of [
    ["10.0.0.2:7000", "connection refused"],
    ["10.0.0.3:7946", "no answer"],
    ["192.0.2.1:7946", "the network is unreachable"],
    ["10.0.0.1:7946", "the seed has that address itself"],
    ["169.254.172.2:7946", "that address leads to another member"],
  ]) {
    test(`a join rejects if the seed cannot connect back: ${fault}`, async (t) => {
      const { shell, start } = await twoHosts(t, PLATFORMS.ECS);
      // Packets to this address vanish, as they do at a firewall.
      shell(1, "ip neighbour add 10.0.0.3 lladdr 02:00:00:00:00:03 dev eth1", "ip address add 10.0.0.11/24 dev eth1");
      await start(1, { seeds: ["10.0.0.1"] }).prints(/1 starts/);
      const second = start(2, { seeds: ["10.0.0.11"], advertise });
      assert.equal(await second.ended(DEADLINE_MS), 1);
      assert.ok(second.stderr.includes(`cannot connect back to ${advertise} (${fault})`), second.stderr);
    });
  }
});

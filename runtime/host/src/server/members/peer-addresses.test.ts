import assert from "node:assert/strict";
import { test } from "node:test";

import { type Codec, encode, Reader } from "@quorate/kernel";
import type { Address } from "@quorate/net";

import type { Configured } from "../../core/membership.ts";
import { PeerAddresses } from "./peer-addresses.ts";

const LOCAL: Address = { host: "127.0.0.1", port: 7001 };

/** Configured addresses that count how often they are read. */
class Addresses extends Map<string, Address> {
  reads = 0;

  override get(member: string): Address | undefined {
    this.reads++;
    return super.get(member);
  }
}

function groupOf(voters: readonly string[], removed: readonly string[] = []): Configured {
  const configuration = { voters, removed, outgoing: [], learners: [], promotable: [], traits: [] };
  return { log: { configuration, configurationIndex: 1, commitIndex: 1 } };
}

test("a node receives the members that are missing in its log, except removed ones", () => {
  const configured = new Map(["n1", "n2", "n3", "n4"].map((name) => [name, LOCAL]));
  const ports = new Map<string, never>();
  let groups = [groupOf(["n1", "n3"])];
  const behind = new PeerAddresses({ self: "n3", groups: () => groups, configured, ports });
  const admitted: string[] = [];
  behind.attach({ register: () => {}, send: () => {}, admit: (peer) => admitted.push(peer) });
  const current = [groupOf(["n1", "n2", "n3", "n4"])];
  const member = new PeerAddresses({ self: "n1", groups: () => current, configured, ports });
  member.attach({
    register: () => {},
    send: <M>(_to: string, _group: number, codec: Codec<M>, message: M) => {
      behind.accept("n1", new Reader(encode(codec, message)));
    },
    admit: () => {},
  });
  member.sendTo(["n3"]);
  assert.deepEqual(admitted.toSorted(), ["n2", "n4"]);
  assert.deepEqual(behind.current.get("n4"), LOCAL);
  groups = [groupOf(["n1", "n3"], ["n4"])];
  assert.deepEqual([...behind.current.keys()].toSorted(), ["n1", "n2"]);
});

test("the address of a member is looked up once, not once for each group", () => {
  const configured = new Addresses([
    ["n1", LOCAL],
    ["n2", LOCAL],
  ]);
  const groups = Array.from({ length: 100 }, () => groupOf(["n1", "n2"]));
  const peers = new PeerAddresses({ self: "n1", groups: () => groups, configured, ports: new Map() });
  assert.deepEqual([...peers.current.keys()], ["n2"]);
  assert.equal(configured.reads, 2);
});

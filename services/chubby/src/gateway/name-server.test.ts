import assert from "node:assert/strict";
import type { Socket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { test } from "node:test";

import { Cell, type CellOp, commandCodec, type OpenOp } from "@quorate/chubby-protocol";
import { encode } from "@quorate/kernel";
import { encode as encodePacket } from "dns-packet";

import { NameServer } from "./name-server.ts";

test("files in /dns answer DNS queries", async (t) => {
  const cell = new Cell();
  const execute = (op: CellOp): unknown => cell.apply(encode(commandCodec, { epoch: 1, op }));
  execute({ type: "lead" });
  execute({ type: "begin", session: "a" });
  const create = (handle: number, path: string, text: string, acl?: OpenOp["acl"]): unknown => {
    const about = { rights: [], interests: [], lockDelayMs: 0, create: "may" } as const;
    const file = { isDirectory: false, isEphemeral: false, contents: Buffer.from(text) };
    const op: OpenOp = { type: "open", session: "a", handle, path, principals: [], acl, ...about, ...file };
    return execute(op);
  };
  create(1, "/dns/db.example", "10.0.0.1:5432\n[fd00::1]:5432\n");
  create(2, "/dns/web.example/one", "10.0.0.2");
  create(3, "/dns/web.example/two", "10.0.0.3:80");
  create(7, "/dns/web.example/hidden", "10.0.0.4", { read: "admins", write: "", change: "" });
  const names = new NameServer(cell);
  t.after(() => names.close());
  const { port } = await names.listen({ host: "127.0.0.1", port: 0 });
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${port}`]);
  assert.deepEqual(await resolver.resolve4("db.example"), ["10.0.0.1"]);
  assert.deepEqual(await resolver.resolve6("DB.example"), ["fd00::1"]);
  assert.deepEqual((await resolver.resolve4("web.example")).toSorted(), ["10.0.0.2", "10.0.0.3"]);
  assert.deepEqual((await resolver.resolveTxt("web.example")).flat().length, 2);
  const forms = ["2001:db8::10:5", "fd00::1", "fd00::a", "2001:db8:4a3:6901:8c1e:77ab:90d2:4410", "[fd00::2]"];
  create(6, "/dns/six.example", forms.join("\n"));
  assert.deepEqual((await resolver.resolve6("six.example")).toSorted(), forms.with(4, "fd00::2").toSorted());
  await assert.rejects(resolver.resolve4("other.example"), { code: "ENOTFOUND" });
  const many = Array.from({ length: 10_000 }, (_, i) => `10.0.${i >> 8}.${i & 255}`);
  create(4, "/dns/many.example", many.join("\n"));
  const some = await resolver.resolve4("many.example");
  // A packet has 512 bytes. The header takes 12, the question 18, and each answer 28.
  assert.equal(some.length, 17);
  assert.equal(many.filter((address) => some.includes(address)).length, 17);
  // Only the first 4 KiB of a file are read, and they end in the middle of this address.
  create(5, "/dns/late.example", `${"\n".repeat(4088)}10.0.0.123`);
  await assert.rejects(resolver.resolve4("late.example"), { code: "ENODATA" });

  // Each server comes first in some answer, both if all of them fit into a packet and if only ten do.
  const servers = Array.from({ length: 20 }, (_, i) => `10.1.0.${i}`);
  for (const [i, address] of servers.entries()) create(10 + i, `/dns/api.prod.internal.example.com/${i}`, address);
  for (const [name, all] of [
    ["web.example", ["10.0.0.2", "10.0.0.3"]],
    ["api.prod.internal.example.com", servers],
  ] as const) {
    const firsts = new Set<string>();
    // The chance that 1,000 fair draws miss a server is below 1e-20.
    for (let i = 0; i < 1000 && firsts.size < all.length; i++) {
      // Use a new resolver each time, because a resolver may cache its answers.
      const fresh = new Resolver();
      fresh.setServers(resolver.getServers());
      firsts.add((await fresh.resolve4(name))[0]!);
    }
    assert.deepEqual(firsts, new Set(all));
  }
});

test("a query without a port to answer to is ignored", async (t) => {
  const names = new NameServer(new Cell());
  t.after(() => names.close());
  await names.listen({ host: "127.0.0.1", port: 0 });
  const socket = Reflect.get(names, "socket") as Socket;
  const query = encodePacket({ type: "query", questions: [{ type: "A", name: "db.example" }] });
  socket.emit("message", query, { address: "127.0.0.1", family: "IPv4", port: 0, size: 28 });
});

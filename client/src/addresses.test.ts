import assert from "node:assert/strict";
import { test } from "node:test";

import { GrpcConnection } from "@quorate/grpc/client";

import { connect, readAddresses } from "./index.ts";

test("without a cluster at the default addresses, the error says how to start one", async (t) => {
  const error = Object.assign(new Error("no route"), { code: "EHOSTUNREACH" });
  t.mock.method(GrpcConnection, "open", () => Promise.reject(error));
  for (const [addresses, message] of [
    ["127.0.0.1:7502,127.0.0.1:7522,127.0.0.1:7542", /start them with `npx quorate up` \(no route to the host\)$/],
    ["127.0.0.1:7502", /^no node answers at 127\.0\.0\.1:7502 \(no route to the host\)$/],
  ] as const) {
    await using q = connect(addresses, { timeoutMs: 1 });
    await assert.rejects(q.get("a"), { code: "unavailable", outcome: "never", message });
  }
});

test("addresses of ZooKeeper can omit their ports, and have one chroot", () => {
  for (const given of ["zookeeper://a,b:2182/app/eu/", ["zookeeper://a/app/eu", "b:2182/app/eu"]]) {
    const { endpoints, chroot } = readAddresses(given);
    assert.deepEqual([endpoints, chroot], [["a:2181", "b:2182"], "/app/eu"]);
  }
  assert.equal(readAddresses("zookeeper://a:1/").chroot, "");
  assert.throws(() => readAddresses("zookeeper://a:1/x,b:1/y"), /give one chroot/);
  assert.throws(() => readAddresses("zookeeper://a:1/x//y"), /is not a path/);
  assert.throws(() => readAddresses("http://a:1/x"), /is not a node address/);
});

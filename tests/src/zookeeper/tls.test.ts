/** ZooKeeper's port with TLS: the subject of a client's certificate is an identity for access control lists. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import tls from "node:tls";

import { RawClient, serve } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { create, setData } from "../../../services/zookeeper/dist/state/requests.fixture.js";
import { Authority } from "@quorate/testkit/authority";

const HOST = "127.0.0.1";
const NO_AUTH = -102;

test("a client whose certificate is in a node's ACL may write, and another client may not", async (t) => {
  const authority = new Authority("authority");
  const trust = { ca: authority.pem };
  const { server } = await serve(t, { superUsers: new Set(["x509:CN=admin"]) });
  const identity = authority.issue({ names: [HOST] });
  const secured = { ...identity, ...trust, requestCert: true, rejectUnauthorized: true };
  const { port } = await server.listen({ host: HOST, port: 0 }, secured);
  const connect = (context: TestContext, name: string): Promise<RawClient> => {
    const certificate = authority.issue({ names: [name] });
    const socket = tls.connect({ host: HOST, port, ...certificate, ...trust });
    return RawClient.connect(context, port, { socket });
  };
  const [ann, bob, admin] = [await connect(t, "ann"), await connect(t, "bob"), await connect(t, "admin")];
  const acl = [{ permissions: 31, scheme: "x509", id: "CN=ann" }];
  const { op, record } = create("/a", { acl });
  assert.equal((await ann.request(op, record)).code, 0);
  const change = setData("/a", "x");
  const codes = [];
  for (const client of [ann, bob, admin]) {
    codes.push((await client.request(change.op, change.record)).code);
  }
  assert.deepEqual(codes, [0, NO_AUTH, 0]);
});

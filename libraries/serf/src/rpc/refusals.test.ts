import assert from "node:assert/strict";
import { test } from "node:test";

import { run } from "../service-harness.fixture.ts";
import { RpcClient } from "./client.fixture.ts";

test("a refusal has a body exactly if the command's reply has one", async (t) => {
  const noKeys = { Messages: {}, Keys: {}, NumNodes: 0, NumErr: 0, NumResp: 0 };
  const refused: readonly (readonly [command: string, request: unknown, reply: unknown])[] = [
    ["install-key", { Key: "?" }, noKeys],
    ["use-key", { Key: "?" }, noKeys],
    ["remove-key", { Key: "?" }, noKeys],
    ["members-filtered", { Name: "(" }, { Members: [] }],
    ["join", { Existing: ["127.0.0.1:1"] }, { Num: 0 }],
    ["respond", { ID: 1 }, undefined],
    ["tags", { Tags: { long: "x".repeat(600) } }, undefined],
  ];
  const listing = ["list-keys", undefined, noKeys] as const;
  for (const rpcAuthKey of [undefined, "secret"]) {
    const { addresses } = await run(t, "a", rpcAuthKey === undefined ? {} : { rpcAuthKey });
    const client = await RpcClient.connected(addresses.rpc.port);
    t.after(() => client.close());
    await client.request("auth", { AuthKey: rpcAuthKey ?? "" });
    for (const [command, request, reply] of rpcAuthKey === undefined ? [listing, ...refused] : refused) {
      assert.notEqual(((await client.request(command, request)) as { Error: string }).Error, "", command);
      // The reply to a second request marks the end of the refusal.
      client.send({ Command: "stop", Seq: 2 }, { Stop: 0 });
      if (reply !== undefined) assert.deepEqual(await client.next(), reply, command);
      assert.deepEqual(await client.next(), { Error: "", Seq: 2 }, command);
    }
  }
});

/** Damages each small file of a real node's data directory in turn. The node must go on with its own log. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { withCluster } from "@quorate/testkit/cluster";

import { works } from "../etcd/checks.ts";
import { change } from "./member-commands.ts";

const DAMAGES: Readonly<Record<string, (content: Buffer) => Uint8Array>> = {
  "is cut short": (content) => content.subarray(0, content.length >> 1),
  "is empty": () => new Uint8Array(0),
  // The last letter or digit is changed into another one, so that a text file keeps its syntax.
  "has a wrong byte": (content) => {
    const last = content.findLastIndex((byte) => /\w/.test(String.fromCharCode(byte)));
    return content.map((byte, at) => (at === last ? byte ^ 1 : byte));
  },
};

/** The files that a node has after it has joined. A new one belongs in this list, and must survive damage too. */
const FILES = [
  "FORMAT",
  "addresses.json",
  "addresses.json.copy",
  "admission.1",
  "admission.2",
  "cluster.json",
  "cluster.json.copy",
  "identity.json",
  "identity.json.copy",
  "kept-settings.json",
  "kept-settings.json.copy",
];

test("a node repairs each of its small files, and keeps its log", (t) => {
  // A node has the file kept-settings.json only if a flag restricts its clients.
  const tokens = path.join(temporaryDirectory(t), "tokens");
  fs.writeFileSync(tokens, `app ${"t".repeat(32)}\n`);
  return withCluster(
    { names: ["n1"], services: "etcd,chubby", flags: ["--chubby-tokens-file", tokens] },
    async (cluster) => {
      await works(cluster, "n1");
      const dataDir = cluster.dataDir("n2");
      const restart = async (): Promise<void> => {
        cluster.launchAdded("n2", undefined, ["--chubby-tokens-file", tokens]);
        await cluster.takesPart("n2", "voters");
        await cluster.kill("n2");
      };
      await change(cluster.http("n1"), "add", "n2", "--address", cluster.peer("n2"));
      await restart();
      const files = () =>
        fs.readdirSync(dataDir).filter((name) => !/^(lock\..*|.*\.tmp|wal|values|dropped)$/.test(name));
      assert.deepEqual(files().toSorted(), FILES);
      for (const name of FILES) {
        for (const [how, damaged] of Object.entries(DAMAGES)) {
          await t.test(`${name} ${how}`, async () => {
            const file = path.join(dataDir, name);
            const intact = fs.readFileSync(file);
            fs.writeFileSync(file, damaged(intact));
            await restart();
            assert.deepEqual(files().toSorted(), FILES, "nothing is set aside");
            // The page changes at each start.
            if (!name.startsWith("admission")) assert.equal(fs.readFileSync(file, "utf8"), intact.toString());
          });
        }
      }
      cluster.launchAdded("n2", undefined, ["--chubby-tokens-file", tokens]);
      await works(cluster, "n2");
    },
  );
});

/** A node with all services that have locks. */

import type { TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { addressIn, Running } from "../harness.fixture.ts";

export async function startNode(t: TestContext) {
  const flags = ["--data-dir", temporaryDirectory(t), "--port-base", "0"];
  const node = new Running(t, ["serve", "--name", "n1", "--services", "etcd,zookeeper,chubby", ...flags]);
  const line = await node.line((each) => each.startsWith("n1 serves"));
  const urls = {
    etcd: addressIn(line, "etcd"),
    zookeeper: `zookeeper://${addressIn(line, "zookeeper")}`,
    chubby: `chubby://${addressIn(line, "http")}`,
  };
  return { node, urls };
}

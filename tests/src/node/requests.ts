/** Single requests to one node, without the retries of a client. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";

/** Posts JSON to `host:port/path`, and expects the status 200. */
export async function post(target: string, request: object): Promise<Record<string, unknown>> {
  const headers = { "Content-Type": "application/json" };
  const body = JSON.stringify(request);
  const response = await fetch(`http://${target}`, { method: "POST", headers, body });
  const text = await response.text();
  assert.equal(response.status, 200, `${target}: ${text}`);
  return JSON.parse(text) as Record<string, unknown>; // All responses are objects.
}

export function zookeeperAt(t: TestContext, cluster: Cluster, name: NodeName): Promise<RawClient> {
  const options = { host: cluster.host, timeoutMs: 40_000 };
  return until("a session is open", () => RawClient.connect(t, cluster.base(name) + 3, options));
}

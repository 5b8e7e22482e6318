/** Runs the real `helm` on the chart in `deploy/chart`, as the release `quorate`. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";

import { peerFile } from "@quorate/testkit/peers/installed";
import { run } from "@quorate/testkit/programs";
import { parseAllDocuments } from "yaml";

import { type ControlPlane, LONG_MS } from "../etcd/kubernetes/control-plane.ts";
import type { KubernetesObject } from "./objects.ts";

export const CHART: string = fileURLToPath(new URL("../../../deploy/chart", import.meta.url));

/** The tests' name table answers only names that end in `.test`. */
const DOMAIN = "--set=clusterDomain=cluster.test";

/** Runs a command that must succeed, and returns its output. */
export async function helm(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(peerFile("helm", "env/bin/helm"), args, "", LONG_MS);
  assert.equal(status, 0, `helm ${args.join(" ")}: ${stdout}${stderr}`);
  return stdout;
}

/** Renders the chart without an API server. `values` has the syntax of `--set`. */
export async function render(values: string, ...flags: readonly string[]): Promise<readonly KubernetesObject[]> {
  const text = await helm("template", "quorate", CHART, DOMAIN, `--set=${values}`, ...flags);
  // The cast is safe because other tests have the API server validate these objects.
  const all = parseAllDocuments(text).map((each) => each.toJS() as KubernetesObject | null);
  return all.filter((each) => each !== null);
}

/** Installs or upgrades the release. `values` has the syntax of `--set`, and replaces all earlier values. */
export function upgrade({ kubeconfig }: ControlPlane, values: string): Promise<string> {
  const flags = [`--kubeconfig=${kubeconfig}`, DOMAIN, `--set=${values}`];
  return helm("upgrade", "--install", "quorate", CHART, ...flags);
}

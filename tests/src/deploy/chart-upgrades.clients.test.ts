/**
 * Upgrades a release of the Helm chart while a member is down. Helm, the API server and the StatefulSet's controller
 * are real. No pod runs, and the test reports their readiness. The tests build on each other.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, before, describe, test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { LONG_MS } from "../etcd/kubernetes/control-plane.ts";
import { upgrade } from "./helm.ts";
import { Kubernetes } from "./kubernetes.ts";

const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-upgrades-"));
const plane = new Kubernetes(directory);

/** Waits until the pods have these image tags, in the order of their numbers. */
async function haveTags(...tags: readonly string[]): Promise<void> {
  const images = ["get", "pods", "-o", "jsonpath={.items[*].spec.containers[0].image}"];
  const expected = tags.map((tag) => `quorate:${tag}`).join(" ");
  await until(`the pods have ${expected}`, async () => (await plane.kubectl(images)).trim() === expected, LONG_MS);
}

void describe("an upgrade of the chart while a member is down", () => {
  before(() => plane.startIn(directory));
  after(async () => {
    await plane.stop();
    fs.rmSync(directory, { recursive: true });
  });

  test("is refused if it would restart a second of three members", async () => {
    await upgrade(plane, "image.tag=a");
    await haveTags("a", "a", "a");
    for (const pod of ["quorate-1", "quorate-2"]) await plane.setReady(pod, true);
    for (const change of ["image.tag=b", "settings.electionMs=1000", "podAnnotations.a=b", "resources.limits.cpu=1"]) {
      const refusal = /restart quorate-\d while quorate-0 is not ready.*updateStrategy=OnDelete/;
      await assert.rejects(upgrade(plane, `image.tag=a,${change}`), refusal);
    }
  });

  test("is allowed if it restarts no member", async () => {
    await upgrade(plane, "image.tag=a,backup.enabled=true");
  });

  test("can repair that member alone, in the way that the refusal names", async () => {
    await upgrade(plane, "image.tag=b,updateStrategy=OnDelete");
    await plane.kubectl(["delete", "pod", "quorate-0"]);
    await haveTags("b", "a", "a");
    await assert.rejects(upgrade(plane, "image.tag=b"), /quorate-0 is not ready/);
    await plane.setReady("quorate-0", true);
    await upgrade(plane, "image.tag=b");
    await haveTags("b", "a", "b");
  });

  test("can replace a version that has kept the last pod from starting", async () => {
    await upgrade(plane, "image.tag=c");
    await haveTags("b", "a", "c");
  });

  test("is allowed if five members keep their majority, and refused if they do not", async () => {
    await upgrade(plane, "image.tag=c,members=5,updateStrategy=OnDelete");
    await haveTags("b", "a", "c", "c", "c");
    for (const pod of ["quorate-3", "quorate-4"]) await plane.setReady(pod, true);
    await plane.setReady("quorate-0", false);
    await assert.rejects(upgrade(plane, "image.tag=d,members=5"), /while quorate-0 and quorate-2 are not ready/);
    await plane.setReady("quorate-2", true);
    await upgrade(plane, "image.tag=d,members=5");
    await haveTags("b", "a", "c", "c", "d");
  });
});

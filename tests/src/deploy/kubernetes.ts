/** Starts the parts of Kubernetes that the chart's tests need. Its API server stores its objects in a Quorate node. */

import { generateKeyPairSync } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

import { ownAddress } from "@quorate/testkit/addresses";
import { NodeProcess } from "@quorate/testkit/node-process";

import { ControlPlane } from "../etcd/kubernetes/control-plane.ts";

export class Kubernetes extends ControlPlane {
  private store: NodeProcess | undefined;

  async startIn(directory: string): Promise<void> {
    const flags = ["--name=n1", "--services=etcd", `--host=${ownAddress()}`];
    const log = path.join(directory, "store.log");
    this.store = new NodeProcess({ arguments: [...flags, `--data-dir=${directory}/store`], log });
    const key = path.join(directory, "signing.pem");
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    fs.writeFileSync(key, privateKey.export({ type: "sec1", format: "pem" }));
    await this.startApiServer([`--etcd-servers=http://${await this.store.serves("etcd")}`], key);
    const controllers = "statefulset,job,serviceaccount,garbagecollector,pvc-protection";
    this.startController("kube-controller-manager", "--leader-elect=false", `--controllers=${controllers}`);
    await this.kubectl(["label", "namespace/default", "pod-security.kubernetes.io/enforce=restricted"]);
  }

  /** Reports a pod's readiness, as a kubelet does. */
  async setReady(pod: string, isReady: boolean): Promise<void> {
    const status = { phase: "Running", conditions: [{ type: "Ready", status: isReady ? "True" : "False" }] };
    await this.kubectl(["patch", "pod", pod, "--subresource=status", "-p", JSON.stringify({ status })]);
  }

  override async stop(): Promise<void> {
    await Promise.all([super.stop(), this.store?.killed()]);
  }
}

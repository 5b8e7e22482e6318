/**
 * Kubernetes' API server and controllers on members of etcd. There is no kubelet, so pods are created and never run.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import https from "node:https";
import path from "node:path";

import { ownAddress } from "@quorate/testkit/addresses";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program, run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import type { StackedMember } from "./stacked-member.ts";

/** A long deadline, for the API server's start and for controllers that retry with backoff. */
export const LONG_MS = 90_000;

export class ControlPlane {
  /** Path of the file that tells kubectl and helm how to reach the API server. */
  readonly kubeconfig: string;
  private readonly host: string = ownAddress();
  private readonly directory: string;
  private readonly processes: Program[] = [];

  constructor(directory: string) {
    this.directory = directory;
    this.kubeconfig = path.join(directory, "kubeconfig");
    const cluster = { server: `https://${this.host}:6443`, "insecure-skip-tls-verify": true };
    const config = {
      clusters: [{ name: "test", cluster }],
      users: [{ name: "test", user: { token: "secret" } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    };
    fs.writeFileSync(this.kubeconfig, JSON.stringify(config));
    fs.writeFileSync(path.join(directory, "tokens"), "secret,admin,1,system:masters\n");
  }

  /**
   * Starts the API server and the controller manager on kubeadm's members, and resolves when the API server is ready.
   */
  async start(members: readonly StackedMember[], withinMs: number = LONG_MS): Promise<void> {
    const certificate = (name: string): string => members[0]!.certificate(name);
    const etcdFlags = [
      `--etcd-servers=${members.map(({ clientUrl }) => clientUrl).join()}`,
      `--etcd-cafile=${certificate("etcd/ca.crt")}`,
      `--etcd-certfile=${certificate("apiserver-etcd-client.crt")}`,
      `--etcd-keyfile=${certificate("apiserver-etcd-client.key")}`,
    ];
    await this.startApiServer(etcdFlags, certificate("sa.key"), withinMs);
    this.startController("kube-controller-manager", "--leader-elect=false");
  }

  /**
   * Starts the API server, and resolves when it is ready.
   * @param signingKey - The file with the private key for the tokens of service accounts.
   */
  async startApiServer(etcdFlags: readonly string[], signingKey: string, withinMs: number = LONG_MS): Promise<void> {
    const server = new Program(peerFile("kubernetes", "env/bin/kube-apiserver"), [
      ...etcdFlags,
      // Keep the compaction interval longer than the time between a watch's last progress notification and its
      // reconnect. Otherwise the revision at which it resumes might already be compacted.
      "--etcd-compaction-interval=20s",
      `--bind-address=${this.host}`,
      `--advertise-address=${this.host}`,
      "--endpoint-reconciler-type=none",
      `--cert-dir=${path.join(this.directory, "api-server")}`,
      `--token-auth-file=${path.join(this.directory, "tokens")}`,
      `--service-account-key-file=${signingKey}`,
      `--service-account-signing-key-file=${signingKey}`,
      "--service-account-issuer=https://kubernetes.test",
      "--service-cluster-ip-range=10.96.0.0/24",
    ]);
    this.processes.push(server);
    const isReady = (): Promise<string> => {
      assert.ok(!server.isEnded, server.stderr);
      return this.kubectl(["get", "--raw", "/readyz"]);
    };
    await until("the API server is ready", isReady, withinMs);
  }

  /** Starts the controller manager or the scheduler. */
  startController(name: string, ...flags: readonly string[]): Program {
    const common = [`--kubeconfig=${this.kubeconfig}`, "--secure-port=0"];
    const program = new Program(peerFile("kubernetes", `env/bin/${name}`), [...common, ...flags]);
    this.processes.push(program);
    return program;
  }

  /** Runs a command that must succeed, and returns its output. */
  async kubectl(args: readonly string[], stdin?: string): Promise<string> {
    const { status, stdout, stderr } = await run(
      peerFile("kubernetes", "env/bin/kubectl"),
      [...this.flags, ...args],
      stdin,
    );
    assert.equal(status, 0, `kubectl ${args.join(" ")}: ${stderr}`);
    return stdout;
  }

  /** Sends a single request to the API server and returns the HTTP status. Unlike kubectl, it does not retry. */
  request(method: string, url: string, body?: object): Promise<number> {
    const headers = { authorization: "Bearer secret", "content-type": "application/json" };
    const options = { method, headers, rejectUnauthorized: false };
    return new Promise((resolve, reject) => {
      const request = https.request(`https://${this.host}:6443${url}`, options, (response) => {
        response.resume().on("close", () => resolve(response.statusCode!));
      });
      request.on("error", reject).end(JSON.stringify(body));
    });
  }

  /** Starts a command that keeps running. */
  talk(args: readonly string[]): Program {
    const kubectl = new Program(peerFile("kubernetes", "env/bin/kubectl"), [...this.flags, ...args]);
    this.processes.push(kubectl);
    return kubectl;
  }

  async stop(): Promise<void> {
    for (const each of this.processes) each.kill();
    await Promise.all(this.processes.map((each) => each.ended()));
  }

  private get flags(): readonly string[] {
    return [`--kubeconfig=${this.kubeconfig}`, `--cache-dir=${path.join(this.directory, "cache")}`];
  }
}

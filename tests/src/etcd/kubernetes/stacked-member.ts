/** The etcd of a control plane node as kubeadm sets it up, with `quorate etcd` in place of the program `etcd`. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { ownAddress } from "@quorate/testkit/addresses";
import { COMMAND } from "@quorate/testkit/node-process";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program, run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { parse } from "yaml";

/**
 * A stand-in address for kubeadm, which refuses to advertise a loopback address. We replace it in the generated
 * manifest, so it is never contacted.
 */
const PLACEHOLDER = "192.0.2.1";

interface Probe {
  readonly httpGet: { readonly host: string; readonly path: string };
}

/** The container in kubeadm's manifest. */
interface Container {
  readonly command: readonly string[];
  readonly ports: readonly [{ readonly containerPort: number }];
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

export class StackedMember {
  readonly name: string;
  readonly host: string = ownAddress();
  private readonly directory: string;
  private container: Container | undefined;
  private flags: readonly string[] = [];
  private process: Program | undefined;

  constructor(parent: string, name: string) {
    this.name = name;
    this.directory = path.join(parent, name);
    fs.mkdirSync(this.certificate("etcd"), { recursive: true });
  }

  get clientUrl(): string {
    return `https://${this.host}:2379`;
  }

  get peerUrl(): string {
    return `https://${this.host}:2380`;
  }

  /** Flags for the certificate that Kubernetes' documentation uses for backups. */
  get clientFlags(): readonly string[] {
    return [
      `--cacert=${this.certificate("etcd/ca.crt")}`,
      `--cert=${this.certificate("etcd/healthcheck-client.crt")}`,
      `--key=${this.certificate("etcd/healthcheck-client.key")}`,
    ];
  }

  get etcdctl(): Etcdctl {
    return new Etcdctl(this.clientUrl).with(this.clientFlags);
  }

  /** The path of a certificate or key, by its name in kubeadm's directory. */
  certificate(name: string): string {
    return path.join(this.directory, "pki", name);
  }

  /**
   * Lets kubeadm write the certificates and the manifest.
   *
   * @param first - The member that holds the cluster's certificate authority.
   */
  async prepare(first: StackedMember): Promise<void> {
    if (first === this) await this.kubeadm("certs", "etcd-ca");
    else {
      for (const file of ["etcd/ca.crt", "etcd/ca.key"]) {
        fs.copyFileSync(first.certificate(file), this.certificate(file));
      }
    }
    for (const name of ["etcd-server", "etcd-peer", "etcd-healthcheck-client"]) {
      await this.kubeadm("certs", name);
    }
    if (first === this) {
      for (const name of ["apiserver-etcd-client", "sa"]) await this.kubeadm("certs", name);
    }
    const printed = await this.kubeadm("etcd", "local", "--dry-run");
    const manifest = printed
      .slice(printed.indexOf("apiVersion:"))
      // The manifest assumes that the member has 127.0.0.1 to itself. Here the members share a machine, so each uses
      // its own address.
      .replaceAll("https://127.0.0.1:2379,", "")
      .replaceAll("127.0.0.1", this.host)
      .replaceAll(PLACEHOLDER, this.host);
    const pod = parse(manifest) as { readonly spec: { readonly containers: readonly Container[] } };
    this.container = pod.spec.containers[0];
  }

  /**
   * Starts the member with the manifest's command.
   *
   * @param flags - Flags to add to the manifest's. They are remembered for later starts.
   */
  start(flags: readonly string[] = this.flags): void {
    this.flags = flags;
    this.process = new Program(process.execPath, [COMMAND, ...this.container!.command, ...flags]);
  }

  /** Waits until a probe of the manifest succeeds. */
  async passes(probe: "livenessProbe" | "readinessProbe"): Promise<void> {
    const {
      ports,
      [probe]: { httpGet },
    } = this.container!;
    await until(`${this.name} passes its ${probe}`, async () => {
      assert.ok(!this.process!.isEnded, this.process!.stderr);
      return (await fetch(`http://${httpGet.host}:${ports[0].containerPort}${httpGet.path}`)).ok;
    });
  }

  /** The value of a metric without labels. */
  async metric(name: string): Promise<number> {
    const response = await fetch(`http://${this.host}:${this.container!.ports[0].containerPort}/metrics`);
    return Number(new RegExp(`^${name} (.+)`, "m").exec(await response.text())![1]);
  }

  /** What the member has written to its standard error since its last start. */
  get log(): string {
    return this.process?.stderr ?? "";
  }

  async kill(): Promise<void> {
    this.process?.kill();
    await this.process?.ended();
  }

  /** Runs a phase of `kubeadm init`, and returns its output. */
  private async kubeadm(...phase: readonly string[]): Promise<string> {
    const { directory, host, name } = this;
    const apiVersion = "kubeadm.k8s.io/v1beta4";
    const node = {
      localAPIEndpoint: { advertiseAddress: PLACEHOLDER },
      nodeRegistration: { name, criSocket: "unix:///none.sock" },
    };
    const local = { dataDir: path.join(directory, "data"), serverCertSANs: [host], peerCertSANs: [host] };
    // Give kubeadm a version, because it would otherwise look up the latest one on the network.
    const kubernetesVersion = (
      await run(peerFile("kubernetes", "env/bin/kubeadm"), ["version", "-o", "short"])
    ).stdout.trim();
    const cluster = { kubernetesVersion, certificatesDir: this.certificate(""), etcd: { local } };
    const documents = [
      { apiVersion, kind: "InitConfiguration", ...node },
      { apiVersion, kind: "ClusterConfiguration", ...cluster },
    ];
    const config = path.join(directory, "kubeadm.yaml");
    fs.writeFileSync(config, documents.map((each) => JSON.stringify(each)).join("\n---\n"));
    const args = ["init", "phase", ...phase, "--config", config];
    const variables = { KUBEADM_INIT_DRYRUN_DIR: path.join(directory, "manifests") };
    const { status, stdout, stderr } = await run(
      peerFile("kubernetes", "env/bin/kubeadm"),
      args,
      "",
      undefined,
      variables,
    );
    assert.equal(status, 0, stderr);
    return stdout;
  }
}

/** Issues the certificates for a cluster that uses TLS on all ports, and writes them to files as an operator would. */

import fs from "node:fs";
import https from "node:https";
import path from "node:path";

import { Authority, type Identity, type Issue } from "./authority.ts";

/** Flags of a node, by name. */
type Flags = Readonly<Record<string, string>>;

/** A DNS name that the certificates of all nodes' client ports have. */
export const CLUSTER_NAME = "cluster.test";
/**
 * `@grpc/grpc-js` needs these options to reach our nodes over TLS, because on Node 26 it cannot verify an IP address.
 */
export const GRPC_JS_OPTIONS: Readonly<Record<string, string>> = { "grpc.ssl_target_name_override": CLUSTER_NAME };

export class Security {
  readonly authority: Authority = new Authority("the cluster's authority");
  private readonly directory: string;
  private readonly operator: Identity;
  private readonly host: string;
  private files = 0;

  /** @param host - The address of the nodes. */
  constructor(directory: string, host: string) {
    this.directory = directory;
    this.host = host;
    this.operator = this.authority.issue({ names: ["operator"] });
  }

  /** Flags of `quorate serve` with new certificates. */
  nodeFlags(name: string): Flags {
    return {
      ...this.shown("--cert-file", "--key-file", { names: [name, this.host, CLUSTER_NAME] }),
      ...this.shown("--peer-cert-file", "--peer-key-file", { names: [name] }),
      "--trusted-ca-file": this.write(this.authority.pem),
      "--peer-trusted-ca-file": this.write(this.authority.pem),
    };
  }

  /** Flags that an operator adds to each command. */
  get flags(): readonly string[] {
    return Object.entries({
      "--cacert": this.write(this.authority.pem),
      "--cert": this.write(this.operator.cert),
      "--key": this.write(this.operator.key),
    }).flat();
  }

  /** The operator's credentials, in the form that the npm package `etcd3` expects. */
  get credentials(): Readonly<Record<"rootCertificate" | "certChain" | "privateKey", Buffer>> {
    return {
      rootCertificate: Buffer.from(this.authority.pem),
      certChain: Buffer.from(this.operator.cert),
      privateKey: Buffer.from(this.operator.key),
    };
  }

  /**
   * Issues a certificate and writes it and its key to files. Returns two flags that point to these files. `cert` and
   * `key` are the names of the flags.
   */
  shown(cert: string, key: string, issue: Issue, authority: Authority = this.authority): Flags {
    const identity = authority.issue(issue);
    return { [cert]: this.write(identity.cert), [key]: this.write(identity.key) };
  }

  /** Writes a new file and returns its path. */
  write(text: string): string {
    const file = path.join(this.directory, `tls-${this.files++}.pem`);
    fs.writeFileSync(file, text);
    return file;
  }

  /** Requests JSON over HTTPS with a client certificate. */
  get(url: string, timeoutMs: number): Promise<unknown> {
    const signal = AbortSignal.timeout(timeoutMs);
    const options = { ca: this.authority.pem, ...this.operator, agent: false as const, signal };
    return new Promise((resolve, reject) => {
      const request = https.get(url, options, (response) => {
        let text = "";
        response.on("data", (chunk: Buffer) => (text += chunk.toString()));
        response.on("error", reject);
        response.on("end", () => resolve(JSON.parse(text)));
      });
      request.on("error", reject);
    });
  }
}

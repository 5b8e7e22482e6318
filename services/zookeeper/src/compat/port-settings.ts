/** The ports that a `zoo.cfg` opens for clients, the AdminServer and Prometheus. */

import { networkInterfaces } from "node:os";
import type { TlsOptions } from "node:tls";

import { type Address, formatAddress, type Listener } from "@quorate/net";

import { hasWildcards } from "../ensemble/configured-servers.ts";
import { ZooConfigError } from "./config-error.ts";
import type { Settings } from "./settings.ts";
import { readTlsOptions } from "./tls-options.ts";

interface AdminServer {
  readonly listener: Listener;
  readonly tls: TlsOptions | undefined;
  /** The URL path under which the commands are served. */
  readonly root: string;
  /** Which of the commands `snapshot` and `restore` are disabled. */
  readonly disabled: readonly string[];
}

export interface PortSettings {
  /** `clientPort`, which also accepts TLS with `client.portUnification`. */
  readonly client: Listener | undefined;
  /** `secureClientPort`. */
  readonly secure: Address | undefined;
  /** TLS options for both client ports, or undefined if neither uses TLS. */
  readonly clientTls: TlsOptions | undefined;
  readonly admin: AdminServer | undefined;
  readonly metrics: Address | undefined;
  /** The wildcard address to listen on in place of `0.0.0.0`. As in Java, it includes IPv6 where available. */
  readonly anyHost: string;
}

const ANY = "0.0.0.0";

/**
 * Reads the settings of all ports.
 * @param ofLine - The client address in this server's `server.N` line.
 * @throws ZooConfigError
 */
export function readPorts(settings: Settings, ofLine: Address | undefined): PortSettings {
  const plain = readClientAddress(settings, ofLine);
  const secure = readAddress(settings, "secureClientPort");
  if (plain === undefined && secure === undefined) {
    throw new ZooConfigError("there is no client port: set clientPort or secureClientPort");
  }
  const isUnified = settings.isTrue("client.portUnification");
  const user = secure === undefined ? "client.portUnification=true" : "secureClientPort";
  const interfaces = Object.values(networkInterfaces()).flat();
  const hasIPv6 = interfaces.some((each) => each?.family === "IPv6");
  return {
    client: plain && { ...plain, encryption: isUnified ? "optional" : "none" },
    secure,
    clientTls: isUnified || secure !== undefined ? readClientTls(settings, user) : undefined,
    admin: readAdminServer(settings),
    metrics: readMetrics(settings),
    anyHost: !settings.isTrue("java.net.preferIPv4Stack") && hasIPv6 ? "::" : ANY,
  };
}

/** Returns the address to pass to `listen`, with `0.0.0.0` replaced by `anyHost`. */
export function toBind<A extends Address>(address: A, { anyHost }: PortSettings): A {
  return address.host === ANY ? { ...address, host: anyHost } : address;
}

function readClientAddress(settings: Settings, ofLine: Address | undefined): Address | undefined {
  const given = readAddress(settings, "clientPort");
  if (given === undefined || ofLine === undefined) return ofLine ?? given;
  if (given.port === ofLine.port) return hasWildcards([given]) ? ofLine : given;
  throw new ZooConfigError(
    `clientPort=${given.port} contradicts ${formatAddress(ofLine)} in this server's line: remove one of them`,
  );
}

function readAddress(settings: Settings, key: string): Address | undefined {
  const port = settings.optionalNumber(key);
  if (port !== undefined) return { host: hostOf(settings, `${key}Address`), port };
  if (settings.has(`${key}Address`)) throw new ZooConfigError(`${key}Address needs ${key}`);
  return undefined;
}

function hostOf(settings: Settings, key: string): string {
  return settings.text(key, ANY).replace(/^\[(.*)\]$/, "$1");
}

/** As in ZooKeeper, clients need a certificate unless `ssl.clientAuth` says otherwise. */
function readClientTls(settings: Settings, user: string): TlsOptions {
  const text = settings.text("ssl.clientAuth") || "need";
  const mode = text.toLowerCase();
  if (!["need", "want", "none"].includes(mode)) {
    throw new ZooConfigError(`ssl.clientAuth=${text}: use need, want or none`);
  }
  const requestCert = mode !== "none";
  const what = requestCert ? `${user} without ssl.clientAuth=none` : user;
  const options = readTlsOptions(settings, "ssl", what, requestCert);
  return { ...options, requestCert, rejectUnauthorized: mode === "need" };
}

/** Reads the AdminServer's settings. As in ZooKeeper, its TLS uses the quorum's certificates. */
function readAdminServer(settings: Settings): AdminServer | undefined {
  const address = { host: hostOf(settings, "admin.serverAddress"), port: settings.number("admin.serverPort", 8080) };
  const root = settings.text("admin.commandURL", "/commands");
  const disabled = ["snapshot", "restore"].filter((name) => !settings.isTrue(`admin.${name}.enabled`, true));
  // Read both settings even if the first is true, because a setting that is never read is reported as unknown.
  const flags = ["admin.forceHttps", "admin.portUnification"].map((key) => settings.isTrue(key) && key);
  const secured = flags.find((key) => key !== false);
  if (!settings.isTrue("admin.enableServer", true)) return undefined;
  if (secured === undefined) return { listener: address, tls: undefined, root, disabled };
  const requestCert = settings.isTrue("admin.needClientAuth");
  const options = readTlsOptions(settings, "ssl.quorum", `${secured}=true`, requestCert);
  const encryption = secured === "admin.forceHttps" ? "required" : "optional";
  return { listener: { ...address, encryption }, tls: { ...options, requestCert }, root, disabled };
}

function readMetrics(settings: Settings): Address | undefined {
  const address = {
    host: hostOf(settings, "metricsProvider.httpHost"),
    port: settings.number("metricsProvider.httpPort", 7000),
  };
  const provider = settings.text("metricsProvider.className");
  if (provider.endsWith("PrometheusMetricsProvider")) return address;
  if (!/^$|\.(Default|Null)MetricsProvider$/.test(provider)) {
    settings.note(
      `metricsProvider.className: no effect: Java classes cannot be loaded; collect the metrics from mntr, the AdminServer or the PrometheusMetricsProvider`,
    );
  }
  return undefined;
}

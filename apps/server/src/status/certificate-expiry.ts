/**
 * Warns before a node's certificates expire, because the node would then lose its connections to members and clients.
 */

import type { X509Certificate } from "node:crypto";

import type { Node } from "@quorate/host";
import { SampledMetrics } from "@quorate/net/metrics";

import { certificatesIn } from "../settings/certificates.ts";
import type { CompleteSettings } from "../settings/node-settings.ts";
import type { CertificateReport } from "./report-schema.ts";

type Certificates = Pick<CompleteSettings, "clientTls" | "peerTls" | "hostTls">;

const DAY_MS = 86_400_000;
const WARNING_MS = 30 * DAY_MS;
/**
 * Warn only when less than this share of a certificate's lifetime is left. Short-lived certificates are usually renewed
 * with a third left, so they cause no false alarms.
 */
const WARNING_SHARE = 0.2;

export class CertificateExpiry {
  private readonly node: Pick<Node, "logger">;
  /** The certificate that expires first, keyed by its purpose: `clients` or `peers`. */
  private readonly first = new Map<string, X509Certificate>();
  /** Monotonic time of the last expiry warning, keyed by the certificate's purpose: `clients` or `peers`. */
  private readonly warnedMs = new Map<string, number>();

  constructor(node: Pick<Node, "logger" | "metrics">) {
    this.node = node;
    const sampled = new SampledMetrics(node.metrics.registry);
    sampled.gauge(
      "quorate_certificate_near_end",
      "Whether a certificate of this node, or of its CA, is overdue for renewal.",
      (report) => this.report().forEach(({ use, isNearEnd }) => report(Number(isNearEnd), { use })),
      ["use"],
    );
    sampled.gauge(
      "quorate_certificate_expires_in_seconds",
      "Time until a certificate of this node, or of its CA, expires.",
      (report) => this.report().forEach(({ use, leftMs }) => report(leftMs / 1000, { use })),
      ["use"],
    );
  }

  /**
   * Replaces the certificates whose expiry is monitored. If no new client or peer certificate is given, the old one is
   * still monitored.
   */
  set({ clientTls, peerTls, hostTls }: Partial<Certificates>): void {
    for (const [use, tls] of Object.entries({ clients: clientTls, peers: hostTls ?? peerTls })) {
      const chain = certificatesIn(String(tls?.cert));
      if (chain.length === 0) continue;
      const issuers = certificatesIn(String(tls?.ca)).filter((authority) => {
        return chain.some((each) => each.checkIssued(authority));
      });
      // Among the issuer's certificates, watch only the one that expires last. A CA's renewed certificate may be listed
      // beside its old one.
      const all = [...chain, ...byExpiry(issuers).slice(-1)];
      this.first.set(use, byExpiry(all)[0]!);
      this.warnedMs.delete(use);
    }
  }

  report(): readonly CertificateReport[] {
    return Array.from(this.first, ([use, { subject, validFrom, validTo }]) => {
      const leftMs = Date.parse(validTo) - Date.now();
      const lifeMs = Date.parse(validTo) - Date.parse(validFrom);
      const isNearEnd = leftMs < Math.min(WARNING_MS, lifeMs * WARNING_SHARE);
      // Node.js leaves `subject` undefined if a certificate has only subject alternative names.
      const name = (subject as string | undefined)?.replaceAll("\n", ", ").slice(0, 200) ?? "";
      return { use, subject: name, leftMs, isNearEnd };
    });
  }

  /** Logs a warning for each certificate that is about to expire, at most once a day. */
  warn(): void {
    for (const { use, subject, leftMs, isNearEnd } of this.report()) {
      if (!isNearEnd || performance.now() - (this.warnedMs.get(use) ?? -DAY_MS) < DAY_MS) continue;
      this.warnedMs.set(use, performance.now());
      const end = `${leftMs > 0 ? "expires" : "has expired"} on ${this.first.get(use)!.validTo}`;
      this.node.logger.warn({ use, subject }, `a certificate for ${use} ${end}: replace its file`);
    }
  }
}

function byExpiry(certificates: readonly X509Certificate[]): readonly X509Certificate[] {
  return certificates.toSorted((a, b) => Date.parse(a.validTo) - Date.parse(b.validTo));
}

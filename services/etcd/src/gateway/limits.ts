/**
 * Derives the gateway's limits from a member's settings. Real and simulated members both use it, so they behave alike.
 */

import { type EtcdSettings, memoryQuotaOf } from "../settings.ts";
import type { CoreLimits } from "./core.ts";

/** `EtcdServerOptions` describes these options. */
interface LimitOptions {
  readonly settings: EtcdSettings;
  readonly electionMs?: number | undefined;
  readonly requestTimeoutMs?: number;
  readonly leaderlessMs?: number;
}

/** Bytes by which a gRPC message may exceed `maxRequestBytes`, as in etcd. */
export const MESSAGE_OVERHEAD: number = 512 << 10;

export function limitsOf(options: LimitOptions): CoreLimits {
  const electionMs = Math.max(options.electionMs ?? 0, 1000);
  return {
    ...options.settings,
    quotaMemoryBytes: memoryQuotaOf(options.settings),
    compactsEarly: options.settings.autoCompactionRetention === "auto",
    requestTimeoutMs: options.requestTimeoutMs ?? 5000 + 2 * electionMs,
    leaderlessMs: options.leaderlessMs ?? 3 * electionMs,
    minTtl: Math.ceil((1.5 * electionMs) / 1000),
    fragmentBytes: options.settings.maxRequestBytes + MESSAGE_OVERHEAD,
  };
}

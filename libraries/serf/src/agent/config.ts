/** Configuration of an agent, and the settings of its process. */

import { lan, local, type SerfConfig, serfDefaults, type Tags, wan, type Wire } from "@quorate/gossip";
import type { Address } from "@quorate/net";

import type { Keyring } from "../wire/keyring.ts";

export type Profile = "lan" | "wan" | "local";
const PROFILES = { lan, wan, local } as const;
export const PROFILE_NAMES: readonly Profile[] = ["lan", "wan", "local"];

export const DEFAULT_PORT = 7946;
/** Serf's default port for clients. */
export const DEFAULT_RPC_PORT = 7373;

export interface AgentConfig {
  /** Name of this node, unique in the cluster. */
  readonly name: string;
  /** IP address and port for UDP and TCP. Port 0 stands for any free port. */
  readonly bind: Address;
  /** The address that other members use, if it differs from `bind`. Port 0 stands for the port of `bind`. */
  readonly advertise: Address | undefined;
  readonly profile: Profile;
  readonly tags: Tags;
  /** File to which the tags are written when they change. */
  readonly tagsFile: string | undefined;
  /** The keys that encrypt gossip. With a keyring, unencrypted messages are rejected. */
  readonly keyring: Keyring | undefined;
  /** File to which the keys are written when they change. */
  readonly keyringFile: string | undefined;
  /** File in which members and Lamport clocks are saved, so that the agent can rejoin after a restart. */
  readonly snapshotPath: string | undefined;
  /** Whether to compress messages, where that makes them shorter. */
  readonly compress: boolean;
  /** Overrides settings of the profile. */
  readonly protocol: Partial<SerfConfig>;
}

/** Returns Serf's default configuration with `changes` applied. */
export function agentConfig(name: string, changes: Partial<Omit<AgentConfig, "name">> = {}): AgentConfig {
  return {
    name,
    bind: { host: "0.0.0.0", port: DEFAULT_PORT },
    advertise: undefined,
    profile: "lan",
    tags: {},
    tagsFile: undefined,
    keyring: undefined,
    keyringFile: undefined,
    snapshotPath: undefined,
    compress: true,
    protocol: {},
    ...changes,
  };
}

/**
 * Window for coalescing events, as in Serf's agent: changes that occur close together are delivered to handlers as one
 * batch.
 */
const COALESCE_MS = 3000;
const QUIET_MS = 1000;

/**
 * Derives the settings of the Serf process from an agent's configuration.
 * @param wrapBytes - Bytes that the transport adds to a packet.
 */
export function protocolConfig(config: AgentConfig, wire: Wire, wrapBytes: number): SerfConfig {
  const profile = PROFILES[config.profile]({ name: config.name, wire });
  const packetBytes = profile.packetBytes - wrapBytes;
  return serfDefaults(
    { ...profile, packetBytes },
    {
      coalesceMs: COALESCE_MS,
      quietMs: QUIET_MS,
      userCoalesceMs: COALESCE_MS,
      userQuietMs: QUIET_MS,
      tags: config.tags,
      snapshot: config.snapshotPath !== undefined,
      ...config.protocol,
    },
  );
}

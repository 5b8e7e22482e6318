/**
 * The settings that a group's members agree on through their log: the cluster version and the quotas (replica-S14,
 * replica-S18).
 */

import { type Codec, decode, decodes, encode, struct, uint } from "@quorate/kernel";

/** Size limits above which members reject commands that add data. 0 means no limit. */
export interface Quotas {
  /** Limit on the size of the whole state, in memory and on disk. */
  readonly quotaBytes: number;
  /** Limit on the size of the state's in-memory part. */
  readonly memoryQuotaBytes: number;
}

export const NO_QUOTAS: Quotas = Object.freeze({ quotaBytes: 0, memoryQuotaBytes: 0 });

export interface ClusterSettings extends Quotas {
  /**
   * The cluster version, which decides what commands are allowed. It rises once all members support a newer version of
   * the state machine, and never decreases.
   */
  readonly version: number;
}

/** The settings in force until the log has a settings entry. */
export const FIRST_SETTINGS: ClusterSettings = Object.freeze({ version: 1, ...NO_QUOTAS });

export const clusterSettingsCodec: Codec<ClusterSettings> = struct<ClusterSettings>({
  version: uint,
  quotaBytes: uint,
  memoryQuotaBytes: uint,
});

export function areEqual(a: ClusterSettings, b: ClusterSettings): boolean {
  return a.version === b.version && a.quotaBytes === b.quotaBytes && a.memoryQuotaBytes === b.memoryQuotaBytes;
}

/**
 * The first byte of a log entry that changes the settings. An entry with commands cannot start with 0, because it
 * starts with the length of a node's name.
 */
const SETTINGS_BYTE = 0;

/** The data of an entry that changes the settings. */
export function settingsEntry(settings: ClusterSettings): Uint8Array {
  return Uint8Array.of(SETTINGS_BYTE, ...encode(clusterSettingsCodec, settings));
}

/** Decodes a settings entry. Returns `undefined` if `data` belongs to any other kind of entry. */
export function readSettingsEntry(data: Uint8Array): ClusterSettings | undefined {
  if (data[0] !== SETTINGS_BYTE || !decodes(clusterSettingsCodec, data.subarray(1))) return undefined;
  return decode(clusterSettingsCodec, data.subarray(1));
}

/** Returns the error message for a member whose software is too old for the cluster version. */
export function laterVersionText(version: number, supported: number): string {
  return `the cluster version is ${version}, but this release supports only ${supported}: upgrade this member`;
}

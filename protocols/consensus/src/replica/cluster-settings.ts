/** What the members of a group have agreed on through their log (rules replica-S14 and replica-S18). */

import { type Codec, decode, decodes, encode, struct, uint } from "@quorate/kernel";

/** Sizes above which members reject commands that add data; 0 for none. */
export interface Quotas {
  /** Of the whole state, in memory and on disk. */
  readonly quotaBytes: number;
  /** Of its part in memory. */
  readonly memoryQuotaBytes: number;
}

export const NO_QUOTAS: Quotas = Object.freeze({ quotaBytes: 0, memoryQuotaBytes: 0 });

export interface ClusterSettings extends Quotas {
  /** The cluster version: the latest version of the state machine that all members have supported. It never decreases. */
  readonly version: number;
}

/** Of a log that has no entry with settings. */
export const FIRST_SETTINGS: ClusterSettings = Object.freeze({ version: 1, ...NO_QUOTAS });

export const clusterSettingsCodec: Codec<ClusterSettings> = struct<ClusterSettings>({
  version: uint,
  quotaBytes: uint,
  memoryQuotaBytes: uint,
});

export function areEqual(a: ClusterSettings, b: ClusterSettings): boolean {
  return (
    a.version === b.version &&
    a.quotaBytes === b.quotaBytes &&
    a.memoryQuotaBytes === b.memoryQuotaBytes
  );
}

/** The first byte of an entry with settings. That of a batch is the length of a node's name. */
const MARK = 0;

/** The data of an entry that changes the settings. */
export function settingsEntry(settings: ClusterSettings): Uint8Array {
  return Uint8Array.of(MARK, ...encode(clusterSettingsCodec, settings));
}

/** Returns `undefined` for the data of any other entry. */
export function readSettingsEntry(data: Uint8Array): ClusterSettings | undefined {
  if (data[0] !== MARK || !decodes(clusterSettingsCodec, data.subarray(1))) return undefined;
  return decode(clusterSettingsCodec, data.subarray(1));
}

/** Explains why a release cannot take part in a group. */
export function laterVersionText(version: number, supported: number): string {
  return `the cluster version is ${version}, but this release supports only ${supported}: upgrade this member`;
}

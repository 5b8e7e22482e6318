/**
 * The settings that affect results, which members compare in each handshake. A member with another value of a fixed
 * setting is rejected. Other settings are changed by restarting one member after the other, so a difference is only
 * reported. A setting that only one of two members has is not compared: it belongs to a service or a release that the
 * other does not run.
 */

import { bool, type Codec, list, type NodeId, struct, text } from "@quorate/kernel";

export interface SharedSetting {
  /** For operators, and unique: `--chain-id`. */
  readonly name: string;
  /** Short, and no secret. */
  readonly value: string;
  /** Whether it is set for good when the cluster is founded. */
  readonly isFixed: boolean;
}

export const sharedSettingsCodec: Codec<readonly SharedSetting[]> = list(
  struct<SharedSetting>({ name: text, value: text, isFixed: bool }),
);

/** A node and its settings. */
type Holder = readonly [NodeId, readonly SharedSetting[]];

/** One sentence for each setting with different values. */
export function differencesOf([self, own]: Holder, [peer, theirs]: Holder): readonly string[] {
  return own.flatMap(({ name, value }) => {
    const other = theirs.find((each) => each.name === name)?.value ?? value;
    if (other === value) return [];
    // Both nodes form the same sentence.
    const [a, b] = [`${value} on ${self}`, `${other} on ${peer}`];
    return [self < peer ? `${name} is ${a}, but ${b}` : `${name} is ${b}, but ${a}`];
  });
}

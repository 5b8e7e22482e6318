/**
 * Members compare the settings that affect results in every handshake.
 *
 * A member with a different value for a fixed setting is rejected. The other settings can be changed by a rolling
 * restart, so a difference there is only reported. A setting that only one of the two members has is not compared,
 * because it belongs to a service or a release that the other does not run.
 */

import type { NodeGroup } from "../../core/group/node-group.ts";

import { bool, type Codec, list, type NodeId, struct, text } from "@quorate/kernel";

export interface SharedSetting {
  /** A unique name that operators recognize, such as `--chain-id`. */
  readonly name: string;
  /** The value as text. It must be short, and must not be a secret. */
  readonly value: string;
  /** Whether the setting is fixed for good when the cluster is founded. */
  readonly isFixed: boolean;
}

export const sharedSettingsCodec: Codec<readonly SharedSetting[]> = list(
  struct<SharedSetting>({ name: text, value: text, isFixed: bool }),
);

/** A node and its settings. */
type Holder = readonly [NodeId, readonly SharedSetting[]];

/** Returns one sentence for each setting in which the two nodes differ. */
export function differencesOf([self, own]: Holder, [peer, theirs]: Holder): readonly string[] {
  return own.flatMap(({ name, value }) => {
    const other = theirs.find((each) => each.name === name)?.value ?? value;
    if (other === value) return [];
    // Name the two nodes in alphabetical order, so that both report the same message.
    const [a, b] = [`${value} on ${self}`, `${other} on ${peer}`];
    return [self < peer ? `${name} is ${a}, but ${b}` : `${name} is ${b}, but ${a}`];
  });
}

/**
 * Lists the consensus protocol with which each group was created, so that members can compare them in the handshake. A
 * group is skipped if this node is still joining it or if it has switched protocols. In both cases its protocol comes
 * from the log, not from the settings.
 * @param isFounder - Whether the node's settings list it as a founder. Its groups have no members before the founding.
 * @param isRestored - Whether the protocols came with an initial state. An empty disk cannot have those in its
 *   settings, so they are listed under another name, and compared only among the members that have the state.
 */
export function foundingEngines(
  groups: readonly NodeGroup[],
  isFounder: boolean,
  isRestored: boolean,
): readonly SharedSetting[] {
  const flag = isRestored ? "--consensus for the restored" : "--consensus for";
  return groups
    .filter((group) => group.generation.number === 1 && ((isFounder && !isRestored) || group.members.length > 0))
    .map(({ name, generation }) => ({ name: `${flag} ${name}`, value: generation.engine, isFixed: true }));
}

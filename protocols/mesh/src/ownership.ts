/**
 * Assigns keys to members by rendezvous hashing (Thaler and Ravishankar, _Using name-based mappings to increase hit
 * rates_, 1998). Each member gets a pseudo-random score for the key, and the highest score wins.
 *
 * A member's score does not depend on the other members. So a member that joins takes only the keys for which it has
 * the highest score, and one that leaves gives up only its own (mesh-R23). Unlike a hash ring, this spreads the keys
 * evenly without virtual nodes, and works for any subset of the members without a data structure.
 */

import { fingerprint } from "@quorate/kernel";

import type { Member, Tags } from "./vocabulary.ts";

/** Returns the member that is responsible for `key`, among those that have all of `tags`. */
export function ownerOf(key: string, members: Iterable<Member>, tags: Tags): Member | undefined {
  const [keyHash, wanted] = [fingerprint(key), Object.entries(tags)];
  let owner: Member | undefined;
  let highest = -1;
  for (const member of members) {
    if (!wanted.every(([tag, value]) => member.tags[tag] === value)) continue;
    // The score depends on the address, because no two members share one, whereas names may repeat.
    const score = fingerprint([member.address, keyHash]);
    if (score > highest) [owner, highest] = [member, score];
  }
  return owner;
}

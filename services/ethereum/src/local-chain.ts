/**
 * Does for the validators of a chain on one machine what each organisation would otherwise do by hand: it makes their
 * keys, lists them as each other's peers, and declares the chain new. `quorate up` and the test clusters use it.
 */

import fs from "node:fs";
import path from "node:path";

import { markFounder } from "@quorate/host";
import { type Address, formatAddress } from "@quorate/net";
import { ServerError } from "@quorate/service/settings";

import { addressOf, derivedKey } from "./consensus/identity.ts";
import { holdsChain } from "./storage/directory.ts";

/**
 * The keys follow from this text and the nodes' names, so they are no secret. Such a chain must stay on its machine.
 */
const KEY_PASSPHRASE = "quorate";

/** Returns the validator key of the node with this name. Stored chains depend on it, so it must never change. */
export function localKey(name: string): Uint8Array {
  return derivedKey(KEY_PASSPHRASE, name);
}

/**
 * Returns the settings that each node needs, by its name.
 * @param directory - It gets each node's key as `NAME.validator`. The node's data directory must be `NAME`.
 * @param peers - The address of each node's `ethereum-peer` port, by its name.
 * @throws ServerError if the directory has a chain with another number of nodes.
 */
export function localChain(
  directory: string,
  peers: ReadonlyMap<string, Address>,
): ReadonlyMap<string, Readonly<Record<string, string>>> {
  fs.mkdirSync(directory, { recursive: true });
  const known = fs.readdirSync(directory).filter((file) => /^n\d+\.validator$/.test(file)).length;
  if (known > 0 && known !== peers.size) {
    const reason = `${directory} has a chain of ${known} nodes: use --nodes ${known}, or choose another --data-dir`;
    throw new ServerError({ code: "settings", reason });
  }
  // A single missing directory is a lost disk, whose node must get the chain from the others. Without any, the chain
  // begins anew. A chain that was restored or moved here has no key files yet, but is not new.
  const dataDirs = Array.from(peers.keys(), (name) => path.join(directory, name));
  const isNew = !dataDirs.some(known === 0 ? holdsChain : fs.existsSync);
  const nodes = Array.from(peers, ([name, peer]) => {
    const [key, keyFile] = [localKey(name), path.join(directory, `${name}.validator`)];
    if (isNew) markFounder(path.join(directory, name), "all");
    if (isNew || known === 0) fs.writeFileSync(keyFile, key.toHex(), { mode: 0o600 });
    return { name, peer, keyFile, address: addressOf(key) };
  });
  const shared = {
    validators: nodes.map(({ address }) => address).join(),
    peers: nodes.map(({ address, peer }) => `${address}@${formatAddress(peer)}`).join(),
  };
  return new Map(
    nodes.map(({ name, peer, keyFile }) => [
      name,
      { ...shared, validatorKeyFile: keyFile, ethereumPeerPort: String(peer.port) },
    ]),
  );
}

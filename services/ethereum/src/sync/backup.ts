/**
 * Writes the chain into a backup, and restores it. The backup is a copy of the chain's store at one block: all blocks,
 * receipts and states that the node has. So a restored node executes nothing again, and serves the same history.
 * It verifies the copy at its first start: see restored-chain.ts.
 *
 * The data is a sequence of sections. The first describes the chain's settings, and each later one has a batch of the
 * store's entries. A section is cut into pieces, each of which begins with a byte that says whether more follow.
 */

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import path from "node:path";

import { bool, bytes, decode, encode, list, struct, text } from "@quorate/kernel";

import { storedCheckpoint } from "../consensus/engine-blocks.ts";
import type { ChainTransition } from "../genesis/parameters.ts";
import { chainDirectory } from "../storage/directory.ts";
import { checkVersion } from "../storage/format.ts";
import { type Entries, LevelStore } from "../storage/level-store.ts";
import type { Change, Store } from "../storage/store.ts";
import { UNVERIFIED } from "./restored-chain.ts";
import { GUARD_PREFIX, RESTORED } from "./signing-guard.ts";

/** The settings without which no node can open the chain. They are saved because the backup may be all that is left. */
export interface GenesisSettings {
  /** The command-line flags that determine the genesis block. */
  readonly flags: string;
  /** The contents of the genesis file, or "" if the chain has none. */
  readonly genesisFile: string;
  /**
   * Whether the chain's consensus is Byzantine, so that a restored validator needs a declared restart before it signs.
   */
  readonly isByzantine: boolean;
}

interface Entry {
  readonly key: string;
  readonly value: Uint8Array;
}

const GENESIS_SETTINGS = struct<GenesisSettings>({ flags: text, genesisFile: text, isByzantine: bool });
const ENTRIES = list(struct<Entry>({ key: text, value: bytes }));
/**
 * The first byte of a piece, which says whether more pieces of the section follow. Both values are even, because the
 * backup format reserves odd first bytes for stored values.
 */
const [LAST, MORE] = [0, 2];
const PIECE_BYTES = 512 << 10;
/** The advice for a chain that a cluster ran without `--validators`. Its backup does not say who founded it. */
const DERIVED_KEYS =
  "Its validators' keys follow from the names of the nodes that founded it. quorate up finds them by itself. " +
  "For quorate serve, restore with those names in --cluster, and run quorate chain move, which prints the further flags.";

/**
 * Returns the pieces of a backup.
 * @param checkpoint - The entry that tells a restored node's engine where to continue.
 */
export function backupPieces(
  settings: GenesisSettings,
  entries: Entries,
  [key, value]: Change,
): AsyncIterableIterator<Uint8Array> {
  async function* generate(): AsyncGenerator<Uint8Array, void> {
    yield* piecesOf(encode(GENESIS_SETTINGS, settings));
    for (let batch = await entries.next(); batch.length > 0; batch = await entries.next()) {
      yield* piecesOf(encode(ENTRIES, batch.filter(isOfChain)));
    }
    // The checkpoint comes last, so that it replaces an older one among the entries.
    yield* piecesOf(encode(ENTRIES, [{ key, value: value! }]));
  }
  const generated = generate();
  const pieces: AsyncIterableIterator<Uint8Array> = {
    [Symbol.asyncIterator]: () => pieces,
    next: () => generated.next(),
    // Clean up here and not in a `finally` of the generator, which would not run if no piece was ever read.
    return: async () => {
      await generated.return();
      await entries.close();
      return { done: true, value: undefined };
    },
  };
  return pieces;
}

/**
 * Writes a backup's chain into a new data directory. Resolves to the advice for the operator who will start the node.
 * @throws HostError if a later release has written the backup. The node migrates an earlier one when it starts.
 */
export async function restore(
  dataDir: string,
  pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<string> {
  const directory = chainDirectory(dataDir);
  const store = await LevelStore.open(directory);
  let settings: GenesisSettings | undefined;
  let height: number;
  // Each restore gets a new name, because the same backup may have been restored before.
  const name = randomBytes(8).toString("hex");
  try {
    for await (const section of sectionsOf(pieces)) {
      if (settings === undefined) settings = decode(GENESIS_SETTINGS, section);
      else
        await store.write(
          decode(ENTRIES, section)
            .filter(isOfChain)
            .map(({ key, value }) => [key, value]),
        );
    }
    await checkVersion(store);
    await store.write([[UNVERIFIED, new Uint8Array(0)]]);
    height = (await storedCheckpoint(store))!.block.height;
    if (settings?.isByzantine === true) await store.write([[RESTORED, Buffer.from(`${height} ${name}`)]]);
  } finally {
    await store.close();
  }
  const { flags, genesisFile, isByzantine } = settings!;
  const advice = [`The Ethereum chain continues with the same validator keys, and needs ${flags}.`];
  advice.push("The node verifies its blocks and balances at its first start.");
  if (!flags.includes("--validators")) advice.push(DERIVED_KEYS);
  if (genesisFile !== "") {
    writeFileSync(path.join(directory, "genesis.json"), genesisFile, { flush: true });
    advice.push("A copy of the genesis file is in the data directory, as ethereum/genesis.json.");
  }
  if (isByzantine) {
    advice.push(
      `If no node has the chain any more, ${restartAdvice(height, name)}.`,
      "The other organisations then start on new data directories, and each runs quorate chain resume.",
    );
  } else advice.push("If no other node has the chain any more, run quorate chain resume at each validator.");
  return advice.join(" ");
}

/**
 * Says why a restored validator must not sign the block after `head` yet, or returns "". Other nodes may have kept the
 * blocks that the restore undoes. Without a restart in the genesis file, those would prove that this key has voted
 * twice.
 */
export async function restartFault(
  store: Store,
  head: number,
  transitions: readonly ChainTransition[],
): Promise<string> {
  const restored = await store.get(RESTORED);
  if (restored === undefined) return "";
  const [last, name = ""] = Buffer.from(restored).toString().split(" ");
  // The head may be beyond the backup, because any node can send this one some of the undone blocks.
  if (transitions.some(({ block, restart }) => block > Number(last) && block <= head + 1 && restart === name))
    return "";
  return `this node was restored from a backup, so its key may have signed later blocks: ${restartAdvice(head, name)}, and restart the nodes`;
}

function restartAdvice(height: number, name: string): string {
  const entry = `{ "block": ${height + 1}, "restart": "${name}" }`;
  return `add ${entry} to config.transitions.qbft in each node's genesis file, or set that name in the entry which this block has already`;
}

/** Whether an entry belongs to the chain, and not to one disk and one key. */
function isOfChain({ key }: Entry): boolean {
  return !key.startsWith(GUARD_PREFIX);
}

function* piecesOf(section: Uint8Array): Generator<Uint8Array, void> {
  for (let at = 0; at < section.length; at += PIECE_BYTES) {
    const mark = at + PIECE_BYTES < section.length ? MORE : LAST;
    yield Buffer.concat([Uint8Array.of(mark), section.subarray(at, at + PIECE_BYTES)]);
  }
}

async function* sectionsOf(pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const parts: Uint8Array[] = [];
  for await (const piece of pieces) {
    parts.push(piece.subarray(1));
    if (piece[0] === LAST) yield Buffer.concat(parts.splice(0));
  }
}

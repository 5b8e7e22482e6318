import { refuseOptions } from "@quorate/kernel";

import type { Endpoint, Storage, Transport } from "../options.ts";
import { areEqual, type ConformanceCase, expect, pattern, uniqueName } from "./cases.ts";
import { kernelCases } from "./kernel-cases.ts";

type CreateStorage = (name: string) => Storage | Promise<Storage>;

/**
 * Returns the tests that a {@link Storage} must pass. The first tests check its methods. The rest run the real driver
 * on top of it, and check the kernel's rules for records, checkpoints and crashes. No test can cut the power, so you
 * must make sure yourself that `write` resolves only after a sync.
 * @param create - Returns the storage with this name. A new name stands for an empty storage. The same name stands for
 * the same data, as after a restart. The suite deletes nothing when it ends.
 * @example
 * for (const { title, run } of storageConformance((name) => indexedDbStorage(name))) test(title, run);
 */
export function storageConformance(create: CreateStorage, ...more: never[]): readonly ConformanceCase[] {
  refuseOptions(more, "the cases are the same for every storage");
  if (typeof create !== "function") throw new TypeError("storageConformance needs a function that returns a storage");
  const own = Object.entries(CASES).map(([title, test]) => ({
    title,
    run: () => {
      const name = uniqueName();
      return test(async (use) => {
        const storage = await create(name);
        await storage.open?.();
        try {
          await use(storage);
        } finally {
          await storage.close?.();
        }
      });
    },
  }));
  const inboxes = new Map<string, Endpoint>();
  const kernel = kernelCases(["K4", "K5", "K7", "K11", "K12", "K13", "K14"], {
    storage: (name, cluster) => create(`${cluster}-${name}`),
    transport: (name, cluster) => inProcess(inboxes, cluster, name),
    address: () => "",
  });
  return [...own, ...kernel];
}

/** Opens the storage of a case, uses it, and closes it. */
type Session = (use: (storage: Storage) => Promise<void>) => Promise<void>;

const CASES: Readonly<Record<string, (session: Session) => Promise<void>>> = {
  "a new storage is empty": (session) => session((storage) => expectBlocks(storage, [])),

  // Write more than 100 blocks, because sorting the indexes as text goes wrong after 9 and after 99.
  "blocks are read in numeric order, as often as needed": (session) =>
    session(async (storage) => {
      await writeAll(storage, range(1, 130));
      await expectBlocks(storage, range(1, 130));
      await expectBlocks(storage, range(1, 130));
    }),

  "blocks survive a restart, and later ones follow them": async (session) => {
    await session((storage) => writeAll(storage, range(1, 3)));
    await session(async (storage) => {
      await expectBlocks(storage, range(1, 3));
      await writeAll(storage, range(4, 5));
    });
    await session((storage) => expectBlocks(storage, range(1, 5)));
  },

  "a block may hold a command of the largest size": async (session) => {
    const size = 18 << 20;
    await session(async (storage) => storage.write(1, pattern(1, size)));
    await session((storage) => expectBlocks(storage, [1], size));
  },

  "deleteBefore frees exactly the blocks before its index, and may be repeated": async (session) => {
    await session(async (storage) => {
      await writeAll(storage, range(1, 12));
      for (const index of [1, 10, 10]) await storage.deleteBefore(index);
      await expectBlocks(storage, range(10, 12));
      await writeAll(storage, [13]);
    });
    await session((storage) => expectBlocks(storage, range(10, 13)));
  },
};

function range(first: number, last: number): readonly number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

async function writeAll(storage: Storage, indexes: readonly number[]): Promise<void> {
  for (const index of indexes) await storage.write(index, pattern(index, 300));
}

async function expectBlocks(storage: Storage, expected: readonly number[], size = 300): Promise<void> {
  const found: number[] = [];
  for await (const [index, block] of storage.read()) {
    expect(
      typeof index === "number",
      `read() returned the index ${String(index)} as a ${typeof index}, not as a number`,
    );
    expect(areEqual(block, pattern(index, size)), `block ${index} is not the Uint8Array that was written`);
    found.push(index);
  }
  expect(
    found.join() === expected.join(),
    `read() returned the blocks [${found.join()}] instead of [${expected.join()}]`,
  );
}

function inProcess(inboxes: Map<string, Endpoint>, cluster: string, name: string): Transport {
  return {
    open: (endpoint) => void inboxes.set(cluster + name, endpoint),
    send: (to, message) => void setTimeout(() => inboxes.get(cluster + to)?.receive(name, message)),
    close: () => void inboxes.delete(cluster + name),
  };
}

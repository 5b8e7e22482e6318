/** Runs the whole conformance suite on one type, with a few seeds. */

import { suite, test } from "node:test";

import { conformance, reloading, type Subject } from "./index.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 4);
/** The quick tests, which ask for fewer seeds, also make fewer visits. */
const RELOADING = reloading(SEEDS < 4 ? 100 : 2000);

export function examine<Value, Handle, Edit>(subject: Subject<Value, Handle, Edit>): void {
  suite(subject.name, () => {
    test(`${RELOADING.promise}: ${RELOADING.title}`, () => RELOADING.run(subject, 1));
    for (const one of conformance) {
      test(`${one.promise}: ${one.title}`, () => {
        for (let seed = 1; seed <= SEEDS; seed++) {
          try {
            one.run(subject, seed);
          } catch (error) {
            throw new Error(`seed ${seed}`, { cause: error });
          }
        }
      });
    }
  });
}

/** Host names that a test controls, for processes that are started with {@link NameTable.file}. */

import fs from "node:fs";

/** The DNS answers for host names that end in `.test`. All other names go to the system's resolver. */
export interface NameAnswers {
  /** The IP addresses of each host name. A name without an entry does not resolve. */
  readonly addresses: Readonly<Record<string, readonly string[]>>;
  /** Time that each look-up takes, as when the first name server in `resolv.conf` is dead. Default 0. */
  readonly delayMs?: number;
}

export class NameTable {
  /** The file that `table-lookup.ts` reads for each look-up. */
  readonly file: string;

  constructor(file: string, answers: NameAnswers) {
    this.file = file;
    this.set(answers);
  }

  /** Replaces all answers, from the next look-up on. */
  set(answers: NameAnswers): void {
    fs.writeFileSync(`${this.file}.next`, JSON.stringify(answers));
    fs.renameSync(`${this.file}.next`, this.file);
  }
}

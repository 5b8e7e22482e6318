/** The small JSON files that a server keeps in its data directory. Each has a checksum and a second copy. */

import path from "node:path";

import { ServerError } from "@quorate/service/settings";
import { repairSmallFile, readSmallFile, writeSmallFile } from "@quorate/storage";
import * as v from "valibot";

export class JsonFile<T extends object> {
  readonly name: string;
  private readonly schema: v.GenericSchema<unknown, T>;

  constructor(name: string, schema: v.GenericSchema<unknown, T>) {
    this.name = name;
    this.schema = schema;
  }

  /**
   * Reads and validates the file. Returns undefined if it does not exist.
   * @throws ServerError if both copies are damaged. The message ends with `remedy`.
   */
  read(dataDir: string, remedy: string): T | undefined {
    const content = this.tryRead(dataDir);
    if (content !== "damaged") return content;
    const reason = `${path.join(dataDir, this.name)} is damaged, and has no intact copy: ${remedy}`;
    throw new ServerError({ code: "settings", reason });
  }

  tryRead(dataDir: string): T | "damaged" | undefined {
    return readSmallFile(path.join(dataDir, this.name), this.parse);
  }

  /** Replaces the file atomically and durably, unless it has this content already. The directory must exist. */
  write(dataDir: string, content: object): void {
    writeSmallFile(path.join(dataDir, this.name), content);
  }

  /** Restores a damaged copy from the other one, and returns the paths of those that it has restored. */
  repair(dataDir: string): readonly string[] {
    return repairSmallFile(path.join(dataDir, this.name), this.parse);
  }

  private readonly parse = (fields: unknown): T | undefined => {
    const result = v.safeParse(this.schema, fields);
    return result.success ? result.output : undefined;
  };
}

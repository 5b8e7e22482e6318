/** A leased key on Chubby. It is an ephemeral file that we keep open, and that Chubby deletes when the session ends. */

import type { Limit } from "@quorate/calls";
import { type Chubby, hasReason, type OpenFile } from "@quorate/chubby/client";
import { OneAtATime } from "@quorate/kernel";

import { optionsOf } from "./files.ts";

export class EphemeralFile {
  private readonly cell: Chubby;
  private readonly path: string;
  private file: OpenFile | undefined;
  /**
   * The handle of a create request whose outcome is unknown. The retry must reuse it, because a new handle would fail
   * with `exists`.
   */
  private handle: number | undefined;
  /** Each write waits for the one before it, so that only one creates the file. */
  private readonly writes = new OneAtATime();

  constructor(cell: Chubby, path: string) {
    this.cell = cell;
    this.path = path;
  }

  /**
   * Creates the file or replaces its contents. Resolves to the new content generation.
   * @throws ChubbyError `exists` if another session has created it.
   */
  write(contents: Uint8Array, limit: Limit | undefined): Promise<number> {
    return this.writes.run(() => this.writeNow(contents, limit));
  }

  private async writeNow(contents: Uint8Array, limit: Limit | undefined): Promise<number> {
    // If an earlier attempt to create the file has an unknown outcome, retry the creation first. Then write the new
    // contents in any case, because the retry writes nothing if the file was already created.
    if (this.handle !== undefined) await this.create(contents, limit);
    try {
      if (this.file !== undefined) {
        if (limit !== undefined) limit.writes++;
        return await this.file.write(contents, optionsOf(limit));
      }
    } catch (error) {
      if (!hasReason(error, "invalidHandle")) throw error;
      // Another client has deleted the file, so create it again.
      this.file = undefined;
    }
    return this.create(contents, limit);
  }

  private async create(contents: Uint8Array, limit: Limit | undefined): Promise<number> {
    const handle = this.handle ?? this.cell.newHandle();
    const options = { create: "must", isEphemeral: true, contents } as const;
    this.handle = undefined;
    try {
      this.file = await this.cell.openHandle(handle, this.path, options, limit);
      return this.file.instance;
    } catch (error) {
      if (hasReason(error, "unreachable") || limit?.signal.aborted === true) this.handle = handle;
      throw error;
    }
  }
}

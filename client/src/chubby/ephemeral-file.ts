/** A key of a lease on Chubby: a file that stays open, and is deleted with its session. */

import { type Chubby, hasReason, type OpenFile } from "@quorate/chubby/client";
import { OneAtATime } from "@quorate/kernel";

export class EphemeralFile {
  private readonly cell: Chubby;
  private readonly path: string;
  private file: OpenFile | undefined;
  /** Of a creation with an unknown outcome. Another handle would find that the file exists. */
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
  write(contents: Uint8Array): Promise<number> {
    return this.writes.run(() => this.writeNow(contents));
  }

  private async writeNow(contents: Uint8Array): Promise<number> {
    // If the earlier creation was executed, this one has no effect, and the write below is needed.
    if (this.handle !== undefined) await this.create(contents);
    try {
      if (this.file !== undefined) return await this.file.write(contents);
    } catch (error) {
      if (!hasReason(error, "invalidHandle")) throw error;
      // Another client has deleted it.
      this.file = undefined;
    }
    return this.create(contents);
  }

  private async create(contents: Uint8Array): Promise<number> {
    const handle = this.handle ?? this.cell.newHandle();
    const options = { create: "must", isEphemeral: true, contents } as const;
    this.handle = undefined;
    try {
      this.file = await this.cell.openHandle(handle, this.path, options);
      return this.file.instance;
    } catch (error) {
      if (hasReason(error, "unreachable")) this.handle = handle;
      throw error;
    }
  }
}

/**
 * ZooKeeper's data files for tests: those of real servers (tests/data/make-zookeeper.mjs), and logs that are made up.
 */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { gunzipSync } from "node:zlib";

import { writeAcl } from "../client/requests.ts";
import { OPEN_ACL } from "../state/acl.ts";
import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import { adler32 } from "./adler32.ts";

const HEADER_BYTES = 16;

export interface RealServer {
  /** The content of each file, with one character per byte, by its path below `dataDir`. */
  readonly files: Readonly<Record<string, string>>;
  /** What the server said about its nodes, by path. */
  readonly nodes: Readonly<Record<string, object>>;
  readonly zxid: number;
  /** The password of each open session, by its id in hexadecimal. */
  readonly sessions: Readonly<Record<string, string>>;
}

/** The servers by their versions and settings, such as `3.8 with gz`. */
export const REAL_SERVERS: Readonly<Record<string, RealServer>> = JSON.parse(
  gunzipSync(readFileSync(new URL("../../../../tests/data/zookeeper-files.json.gz", import.meta.url))).toString(),
);

export function writeFiles(dataDir: string, files: RealServer["files"]): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(dataDir, name)), { recursive: true });
    writeFileSync(path.join(dataDir, name), content, "latin1");
  }
}

/** The paths of the snapshots or the logs, oldest first. */
export function filesOfKind(files: RealServer["files"], kind: "snapshot" | "log"): readonly string[] {
  return Object.keys(files)
    .filter((name) => name.includes(`/${kind}.`))
    .toSorted((a, b) => zxidIn(a) - zxidIn(b));
}

export function zxidIn(name: string): number {
  return Number.parseInt(name.split(".")[1]!, 16);
}

/** The files of a server that was stopped at `zxid`, while it was writing the next transaction. */
export function filesUpTo({ files }: RealServer, zxid: number): RealServer["files"] {
  // The server may have taken a snapshot long after it chose the name, so keep only the empty one.
  const kept = Object.entries(files).filter(([name]) => !(zxidIn(name) > (name.includes("/log.") ? zxid : 0)));
  return Object.fromEntries(kept.map(([name, text]) => [name, name.includes("/log.") ? cutAfter(text, zxid) : text]));
}

function cutAfter(log: string, zxid: number): string {
  const bytes = Buffer.from(log, "latin1");
  for (let at = HEADER_BYTES; at + 12 < bytes.length && bytes.readInt32BE(at + 8) > 0;) {
    if (new JuteReader(bytes, at + 24).long() > zxid) return log.slice(0, at + 40).padEnd(log.length, "\0");
    at += 13 + bytes.readInt32BE(at + 8);
  }
  return log;
}

/** A log file with one transaction of session 7: the header, then the bytes from `write`. */
export function logFile(zxid: number, type: number, write: (out: JuteWriter) => void): Uint8Array {
  const entry = new JuteWriter();
  entry.long(7);
  entry.int(1);
  entry.long(zxid);
  entry.long(1234);
  entry.int(type);
  write(entry);
  const bytes = Uint8Array.from(entry.take());
  const file = new JuteWriter();
  file.int(0x5a4b4c47);
  file.int(2);
  file.long(0);
  file.long(adler32(bytes));
  file.int(bytes.length);
  file.raw(bytes);
  file.raw(Uint8Array.of(0x42, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0));
  return Uint8Array.from(file.take());
}

export function writeCreate(name: string, data: string): (out: JuteWriter) => void {
  return (out) => {
    out.text(name);
    out.binary(data);
    writeAcl(out, OPEN_ACL);
    out.boolean(false);
    out.int(5);
  };
}

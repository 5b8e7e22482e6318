/** The processes of an unmodified application, beside an ensemble of three servers. */

import fs from "node:fs";
import path from "node:path";

import { Servers, withServers } from "@quorate/testkit/servers";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

/**
 * A long deadline, for the start of a Java program on a busy machine and for a failover that waits for a session to
 * expire.
 */
export const LONG_MS = 180_000;
/** The `java` command, with the flags that use the least CPU time for a program that runs only for a minute. */
export const JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"] as const;

export class Application extends Servers<string> {
  readonly ensemble: Ensemble;

  constructor(ensemble: Ensemble) {
    super(ensemble.host);
    this.ensemble = ensemble;
  }

  launch(name: string, command: readonly string[]): void {
    this.add(name, this.spawn(name, command));
  }

  /** Writes a file into the directory of a process, and returns its path. */
  write(name: string, file: string, text: string): string {
    fs.mkdirSync(this.dataDir(name), { recursive: true });
    const written = path.join(this.dataDir(name), file);
    fs.writeFileSync(written, text);
    return written;
  }

  /** @throws Error with the body of a response that reports a failure */
  async http(port: number, target: string, body?: string): Promise<string> {
    const request = body === undefined ? {} : { method: "POST", body };
    const response = await fetch(`http://${this.host}:${port}${target}`, request);
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return text;
  }

  /**
   * Kills the leader and then each other server, so that every client loses its connection.
   * @param check - Runs while a server is down.
   */
  async killInTurn(check: () => Promise<unknown>): Promise<void> {
    const { ensemble } = this;
    const leader = await ensemble.leader();
    for (const id of new Set([leader, ...ensemble.ids])) {
      await ensemble.kill(id);
      await check();
      await ensemble.restart(id);
    }
  }
}

export function withApplication(body: (application: Application) => Promise<void>): Promise<void> {
  return withServers(new Ensemble(), async (ensemble) => {
    await ensemble.start("tickTime=2000");
    await withServers(new Application(ensemble), body);
  });
}

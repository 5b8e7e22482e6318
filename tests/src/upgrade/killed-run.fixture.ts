/**
 * A program that runs one transaction with a release's package, and kills itself in the middle of the commit. Its
 * argument is a {@link KilledRun} as JSON.
 */

import net from "node:net";

import { RELEASES } from "@quorate/testkit/releases";
import type * as NodeEntry from "quorate/node";

import { insertInto, openTransactions } from "./transactions.fixture.ts";

export interface KilledRun {
  readonly release: string;
  /** The databases' addresses by name. */
  readonly urls: Readonly<Record<string, string>>;
  /**
   * The item that the run inserts into each database. It is also the run's idempotency key, unless a cluster takes
   * part.
   */
  readonly item: string;
  /**
   * Whether the program dies after the decision to commit, or just before it. All other branches are prepared by then.
   */
  readonly isDecided: boolean;
  /** The first release's option that names the deciding database. */
  readonly decidedBy?: string | undefined;
  /** If set, a node with the first release's `transactions` service runs in the program, and has its data here. */
  readonly dataDir?: string | undefined;
}

const { release: name, urls, item, isDecided, decidedBy, dataDir }: KilledRun = JSON.parse(process.argv[2]!);
const release = RELEASES.find((each) => each.name === name)!;
const fatal = isDecided ? /COMMIT PREPARED|XA COMMIT '[^']*','[^']*'(?! ONE PHASE)/ : /'decides'\)/;
// oxlint-disable-next-line typescript/unbound-method -- It is called with its socket below.
const { write } = net.Socket.prototype;
net.Socket.prototype.write = function (this: net.Socket, ...args: unknown[]): boolean {
  if (fatal.test(String(args[0]))) process.kill(process.pid, "SIGKILL");
  return Reflect.apply(write, this, args);
};

process.env["PASSWORD"] = new URL(Object.values(urls)[0]!).password;
let clientOptions = {};
if (dataDir !== undefined) {
  // The clock is an hour behind, so that the test need not wait for the transaction's deadline.
  const { now } = Date;
  Date.now = () => now() - 3_600_000;
  const { Node } = release.load<typeof NodeEntry>("quorate/node");
  const node = new Node({ name: "n1", dataDir, services: ["transactions"] });
  await node.start();
  clientOptions = { endpoints: [node.address("http")], retry: true };
}
const { transactions } = openTransactions(release, urls, clientOptions, "env:PASSWORD");
const options = { timeoutMs: 600_000, ...(dataDir === undefined && { key: item }), ...(decidedBy && { decidedBy }) };
await transactions.run(insertInto(Object.keys(urls), item), options);
process.exit(1);

/** Tests that the reader can drop any message of any protocol, and that a link to the run repeats the loss. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { routeAt } from "../page/address.ts";
import { loadDisplay, PROTOCOLS } from "../protocols/catalogue.ts";
import { newRun, Session } from "./session.ts";

async function sessionAt(line: string): Promise<Session> {
  const { display, run } = await routeAt(line);
  return new Session(display, run);
}

/** Lists the messages that were sent up to the moment on screen, with their labels and their fates. */
function traffic({ frame, display }: Session): readonly string[] {
  return frame.flights(-1).map(({ from, to, sentMs, arrivesMs, message }) => {
    return `${sentMs} ${from}>${to} ${display.explain(message)[0]} ${arrivesMs ?? "lost"}`;
  });
}

for (const { name } of PROTOCOLS) {
  test(`${name}: messages have labels, and dropping one loses exactly that one`, async () => {
    const display = (await loadDisplay(name))!;
    const session = new Session(display, newRun(display, 1, name === "gossip" ? { nodes: 5 } : {}));
    display.opening?.(session);
    session.seek(3_000);
    const { flights } = session.recording;
    for (const { message } of flights) {
      assert.match(display.explain(message).join("|"), /^(?!.*undefined)[^|]{2,28}\|[A-Z].+\.$/);
    }
    const index = flights.length >> 1;
    const before = traffic(session);
    session.drop(flights[index]!);
    assert.ok(session.nowMs < flights[index]!.arrivesMs!, "time goes back to before the arrival");
    const after = traffic(session);
    assert.deepEqual(after, before.slice(0, after.length).with(index, before[index]!.replace(/\d+$/, "lost")));
    session.seek(3_000);
    assert.deepEqual(traffic(await sessionAt(session.line)), traffic(session));
  });
}

test("messages that a cut link has blocked do not shift which message is dropped", async () => {
  const session = await sessionAt("raft@1,seed=2,scenario=manual,until=900,do=250.sever.n1.n2~500.heal");
  const isOnLink = ({ from, to }: { from: string; to: string }) => from === "n1" && to === "n2";
  const flight = session.recording.flights.findLast(isOnLink)!;
  session.drop(flight);
  assert.deepEqual(session.recording.flights.findLast(isOnLink), { ...flight, arrivesMs: undefined });
});

test("an action keeps earlier drops, and discards later ones", async () => {
  const session = await sessionAt("raft@1,seed=2,scenario=manual,until=900");
  const flight = session.recording.flights.at(-1)!;
  session.drop(flight);
  session.act({ type: "stall", node: "n3" });
  assert.match(session.line, /\.lost/);
  session.seek(flight.sentMs - 50);
  session.act({ type: "stall", node: "n3" });
  session.seek(1_500);
  assert.doesNotMatch([session.line, ...traffic(session)].join(), /lost/);
});

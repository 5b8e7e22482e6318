// A webhook learns that a server has joined or failed, from Serf agents that gossip with each other.
//
//     npm install quorate
//     node failure-alerts.ts

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

/** The part of an agent's webhook request that this program reads. */
interface MemberEvent {
  event: "member-join" | "member-failed";
  members: { name: string; tags: Record<string, string> }[];
}

async function alert(request: http.IncomingMessage, response: http.ServerResponse) {
  const { event, members }: MemberEvent = JSON.parse(await text(request));
  response.end();
  for (const { name, tags } of members.filter((member) => member.tags.role === "web")) {
    console.log(`${event}: ${name} (${tags.role})`);
    webhook.emit(event);
  }
}

const webhook = http.createServer((request, response) => void alert(request, response));
await once(webhook.listen(0, "127.0.0.1"), "listening");
const bound = webhook.address();
assert.ok(bound !== null && typeof bound === "object");

/** On a real server, this is `npx quorate agent -node NAME -join ADDRESS`. */
async function startAgent(name: string, ...flags: string[]) {
  const local = ["-bind", "127.0.0.1:0", "-rpc-addr", "127.0.0.1:0", "-profile", "local"];
  const command = fileURLToPath(new URL("quorate.js", import.meta.resolve("quorate")));
  const agent = spawn(process.execPath, [command, "agent", "-node", name, ...local, ...flags]);
  const log = text(agent.stderr);
  for await (const line of createInterface(agent.stdout)) {
    const address = /Bind addr: '(.+)'/.exec(line)?.[1];
    if (address) return { address, kill: () => agent.kill("SIGKILL") };
  }
  throw new Error(await log);
}

const handler = `member-join,member-failed=http://127.0.0.1:${bound.port}`;
const monitor = await startAgent("monitor", "-event-handler", handler);
const startWebServer = async (name: string, seed: string) => {
  const [agent] = await Promise.all([
    startAgent(name, "-tag", "role=web", "-join", seed),
    once(webhook, "member-join"),
  ]);
  return agent;
};
const first = await startWebServer("web-1", monitor.address);
// This agent is only told of web-1, so the monitor learns of it by gossip.
const second = await startWebServer("web-2", first.address);
second.kill();
console.log("web-2 is killed");
await once(webhook, "member-failed");
first.kill();
monitor.kill();
webhook.close();

// Prints:
// member-join: web-1 (web)
// member-join: web-2 (web)
// web-2 is killed
// member-failed: web-2 (web)

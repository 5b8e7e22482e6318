/** Wraps SWIM in an `InstrumentedNode`, which counts its packets and can make it slow. */

import { type SwimVocabulary, type Message, Swim, type SwimConfig, plainWire } from "@quorate/gossip";
import { type Loops, type SlowPhases, InstrumentedNode, type InstrumentedVocabulary } from "./instrumented-node.ts";

export type InstrumentedSwimVocabulary = InstrumentedVocabulary<SwimVocabulary>;
export type InstrumentedSwim = InstrumentedNode<SwimVocabulary, Swim>;

/**
 * The periodic tasks of HashiCorp's memberlist, each with the timers that belong to it. The timeouts of suspicions and
 * of state exchanges belong to no task.
 */
const LOOPS: Loops = { probe: ["probeTimeout", "probeEnd"], gossip: [], pushPull: [] };

export function instrumentedSwim(config: SwimConfig, phases?: SlowPhases): InstrumentedSwim {
  return new InstrumentedNode<SwimVocabulary, Swim>(new Swim(config), packetSize, LOOPS, phases);
}

/** Returns the length of a packet's UDP payload, including the header of a compound message. */
function packetSize(message: Message): number | "stream" {
  if (message.type !== "packet") return "stream";
  let bytes = 2;
  for (const part of message.parts) bytes += 2 + plainWire.partBytes(part);
  return bytes;
}

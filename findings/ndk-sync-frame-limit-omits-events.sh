#!/bin/sh
# Software:  @nostr-dev-kit/sync 1.0.0 (npm), set reconciliation with Negentropy (NIP-77)
# Expected:  A reconciliation lists every ID that the initiator lacks. The frame size limit only bounds the size of a
#            message, and the README's example sets it to 50,000 bytes.
# Seen:      Both sides use the class `Negentropy`, and the responder has 5,000 events. An empty initiator finishes
#            after one round, without an error, with 1,557 IDs. Without the limit it gets all 5,000.
# Cause:     The responder truncates its list of IDs at the limit, but computes the fingerprint of the remainder from
#            the end of the whole range. That is the fingerprint of an empty set, which matches the initiator's.
# Hurts:     A new replica completes its synchronization with less than a third of the events.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @nostr-dev-kit/sync@1.0.0 @nostr-dev-kit/ndk@3.0.3

cat >try.mjs <<'END'
import { createHash } from "node:crypto";
import { Negentropy, NegentropyStorage } from "@nostr-dev-kit/sync";

const events = Array.from({ length: 5000 }, (_, i) => ({
  id: createHash("sha256").update(`event ${i}`).digest("hex"),
  created_at: 1_700_000_000 + i,
}));

async function reconcile(frameBytes) {
  const initiator = new Negentropy(NegentropyStorage.fromEvents([]), frameBytes);
  const responder = new Negentropy(NegentropyStorage.fromEvents(events), frameBytes);
  let message = await initiator.initiate();
  let [rounds, needed] = [0, 0];
  for (; message && rounds < 100; rounds++) {
    const response = await responder.reconcile(message);
    const { nextMessage, need } = await initiator.reconcile(response.nextMessage);
    needed += need.length;
    message = nextMessage;
  }
  return { frameBytes, rounds, finished: !message, needed };
}
const limited = await reconcile(50_000);
const unlimited = await reconcile(0);
console.log({ limited, unlimited });
process.exit(limited.finished && limited.needed === 1557 && unlimited.needed === 5000 ? 0 : 1);
END
timeout 60 node try.mjs

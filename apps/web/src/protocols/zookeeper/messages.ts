/** Labels and explanations for the messages between ZooKeeper's servers. */

import type { Explained } from "../display.ts";
import { innermostType } from "../log/innermost.ts";
import { zabMessage } from "../zab/messages.ts";

export function explain(recorded: unknown): Explained {
  // The cast is safe because every message between servers has a type.
  const type = innermostType(recorded as { readonly type: string });
  if (type === "forward") return ["forward", "A follower passes a client's write on to the leader."];
  return (
    zabMessage(type) ?? [
      type,
      "A follower and the leader talk on behalf of clients, for example to keep their sessions alive.",
    ]
  );
}

/** The smallest simulated service: clients append to a journal and read its length. */

import type { EngineName } from "@quorate/consensus";
import { Journal } from "@quorate/consensus/conformance";
import { utf8 } from "@quorate/kernel";
import { GroupCalls } from "@quorate/service";

import { rethrow, type ServiceRun, serviceSubject, type ServiceWorkload } from "./index.ts";
import { testService } from "./testing.ts";

function open(run: ServiceRun<Journal, string, number>): ServiceWorkload<Journal, string, number> {
  let longest = 0;
  return {
    machine: () => new Journal(),
    gateway({ group, machine, clock }) {
      const calls = new GroupCalls(group, { clock, onError: rethrow });
      return (link) => ({
        onMessage(request) {
          const reply = ({ type }: { readonly type: string }): void => {
            if (type === "done") link.send(machine.length);
            link.close();
          };
          if (request !== "read") calls.execute(utf8(request), reply);
          else calls.read(run.bug === "reads-locally" ? "local" : "linearizable", reply);
        },
        onClose() {},
      });
    },
    operate(op, random, node) {
      const least = longest;
      const link = run.connect(node, {
        onMessage(length) {
          if (length < least) run.violated("linearizable", `${node} has ${length} of ${least}`);
          longest = Math.max(longest, length);
          run.served();
        },
        onClose() {},
      });
      link.send(random.chance(1, 2) ? "read" : `x${op}`);
    },
  };
}

for (const engine of ["raft", "paxos", "zab"] satisfies EngineName[]) {
  const sentence = "a response reflects all earlier ones";
  const subject = serviceSubject({
    name: `journal-on-${engine}`,
    version: 1,
    summary: "a journal",
    engine,
    guarantees: [{ name: "linearizable", sentence }],
    marks: [],
    bugs: [{ name: "reads-locally", sentence, breaks: ["linearizable"], scenarios: ["partitions"] }],
    open,
  });
  testService(subject, 6);
}

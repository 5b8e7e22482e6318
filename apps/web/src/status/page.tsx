/** The status page of a node. Without a response it turns grey, since its content may be outdated. */

import { type ComponentChildren, render } from "preact";

import { Actions } from "./actions.tsx";
import { duration } from "./format.ts";
import { History } from "./history.tsx";
import { Members } from "./members.tsx";
import { Monitor } from "./monitor.ts";
import { Services } from "./services.tsx";
import { explanationOf, verdictOf } from "./summary.ts";

function Page({ monitor }: { readonly monitor: Monitor }): ComponentChildren {
  const { cluster, isStale, groups } = monitor;
  if (cluster === undefined) return <p>{isStale ? "This node does not answer." : "Loading…"}</p>;
  const { answeredBy, clusterId, version, members } = cluster;
  const { tone, text } = isStale
    ? { tone: "bad", text: `Not known: ${answeredBy} does not answer` }
    : verdictOf(members);
  return (
    <>
      <header>
        <nav>
          <span class="brand">Quorate</span>
          <a href="/" aria-current="page">
            Status
          </a>
          <a href="/lab/">Lab</a>
          {["/cluster", "/status", "/health", "/metrics"].map((path) => (
            <a key={path} href={path}>
              {path}
            </a>
          ))}
        </nav>
        <p class="hint">{`cluster ${clusterId}, version ${version}, answered by ${answeredBy}`}</p>
      </header>
      <main class={isStale ? "stale" : undefined}>
        <div class={`headline ${tone}`}>
          <h1>{text}</h1>
          <p id="explanation">
            {isStale
              ? `The values below are ${duration(monitor.ageMs)} old.`
              : explanationOf(members)}
          </p>
        </div>
        <Services members={members} monitor={monitor} />
        <Members cluster={cluster} groups={groups} />
        <History monitor={monitor} />
        <Actions members={members} />
        <p class="unseen" role="status">
          {monitor.announcement}
        </p>
      </main>
    </>
  );
}

const monitor = new Monitor();
const show = (): void => render(<Page monitor={monitor} />, document.getElementById("status")!);
show();
monitor.start(show);

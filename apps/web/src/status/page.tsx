/** A node's status page. It turns grey when the node stops answering, because its content may then be out of date. */

import { type ComponentChildren, Fragment, render } from "preact";
import { useState } from "preact/hooks";

import { Actions } from "./actions.tsx";
import { currentRoute, linkTo, type StatusRoute } from "./address.ts";
import { Browser } from "./browser.tsx";
import { NO_CREDENTIALS, SignedIn } from "./credentials.ts";
import { duration } from "./format.ts";
import { History } from "./history.tsx";
import { Jobs } from "./jobs.tsx";
import { Locks } from "./locks.tsx";
import { Members } from "./members.tsx";
import { Monitor } from "./monitor.ts";
import type { ClusterStatus } from "./reports.ts";
import { Services } from "./services.tsx";
import { SignOut } from "./sign-in.tsx";
import { explanationOf, hasLocks, isEtcd, isStore, healthOf } from "./summary.ts";

function Page({ monitor }: { readonly monitor: Monitor }): ComponentChildren {
  const credentials = useState(NO_CREDENTIALS);
  // Signing out builds the content anew, so that no form keeps a secret, and no view keeps what it has read.
  const [signOuts, setSignOuts] = useState(0);
  const signOut = (): void => {
    credentials[1](NO_CREDENTIALS);
    setSignOuts(signOuts + 1);
  };
  const { cluster, isStale, groups } = monitor;
  if (cluster === undefined) return <p>{isStale ? "This node does not answer." : "Loading…"}</p>;
  const { answeredBy, clusterId, version, members } = cluster;
  const { tone, text } = isStale
    ? { tone: "bad", text: `Status unknown: ${answeredBy}, which serves this page, does not answer.` }
    : healthOf(members);
  const tabs = tabsOf(groups.map(({ name }) => name));
  const wanted = currentRoute();
  const place = tabs.has(wanted.tab) ? wanted : { tab: "" };
  return (
    <SignedIn.Provider value={credentials}>
      <header>
        <nav aria-label="Pages of the node">
          <span class="brand">
            <img src="/lab/icon.svg" alt="" />
            Quorate
          </span>
          <a href="#" aria-current="page">
            Status
          </a>
          <a href="/lab/">Lab</a>
          {["/cluster", "/status", "/health", "/metrics"].map((path) => (
            <a key={path} class="wide" href={path}>
              {path}
            </a>
          ))}
        </nav>
        <p class="hint">{`Served by ${answeredBy} · cluster ${clusterId} · version ${version}`}</p>
      </header>
      <main class={isStale ? "stale" : undefined}>
        <div class={`headline ${tone}`}>
          <h1>{text}</h1>
          <p id="explanation">
            {isStale
              ? `The values below are ${duration(monitor.ageMs)} old. The cluster may still be working, so try another member’s page.`
              : explanationOf(members)}
          </p>
        </div>
        <nav class="views" aria-label="Views">
          {Array.from(tabs, ([tab, title]) => (
            <a key={tab} href={linkTo({ tab })} aria-current={tab === place.tab ? "true" : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <SignOut onSignOut={signOut} />
        <Fragment key={signOuts}>{contentOf(place, monitor, cluster)}</Fragment>
        <p class="unseen" role="status">
          {monitor.announcement}
        </p>
      </main>
    </SignedIn.Provider>
  );
}

/** Returns the tabs that this cluster's groups call for, as a map from tab name to title. */
function tabsOf(groups: readonly string[]): ReadonlyMap<string, string> {
  const tabs = new Map([["", "Overview"]]);
  for (const group of groups.filter(isStore)) {
    tabs.set(group, isEtcd(group) ? "Keys" : "Znodes");
  }
  if (groups.some(hasLocks)) tabs.set("locks", "Locks");
  if (groups.some(isStore)) tabs.set("jobs", "Jobs");
  return tabs;
}

function contentOf(place: StatusRoute, monitor: Monitor, cluster: ClusterStatus): ComponentChildren {
  const { groups } = monitor;
  const names = groups.map(({ name }) => name);
  if (place.tab === "locks") return <Locks groups={names.filter(hasLocks)} />;
  if (place.tab === "jobs") return names.filter(isStore).map((group) => <Jobs key={group} group={group} />);
  if (place.tab !== "") return <Browser key={place.tab} place={place} />;
  return (
    <>
      <Services members={cluster.members} monitor={monitor} />
      <Members cluster={cluster} groups={groups} />
      <History monitor={monitor} />
      <Actions members={cluster.members} />
    </>
  );
}

const monitor = new Monitor();
const show = (): void => render(<Page monitor={monitor} />, document.getElementById("status")!);
show();
monitor.start(show);
addEventListener("hashchange", show);

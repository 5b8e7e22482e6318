/**
 * Shows the scheduled jobs of `q.every`. It reads their keys with the reader's permissions, and describes them as
 * `q.jobs` does.
 */

import { type JobStatus, jobStatus, listKey, queueKey, scheduleText } from "@quorate/client/jobs";
import { messageOf } from "@quorate/kernel";
import type { Listing } from "@quorate/service/view-responses";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { type RequestHeaders, useHeaders } from "./credentials.ts";
import { duration } from "./format.ts";
import { Pager, usePages } from "./pager.tsx";
import { type Answer, post, type Refusal, useRepeated } from "./requests.ts";
import { Access } from "./sign-in.tsx";
import { isEtcd } from "./summary.ts";

interface JobPage extends Pick<Listing, "next"> {
  readonly jobs: readonly JobStatus[];
}

const OUTCOMES = { succeeded: "succeeded", failed: "failed", timedOut: "timed out", interrupted: "was interrupted" };
/** Each job costs two or three requests, so this page asks less often than the others. */
const POLL_MS = 3000;

export function Jobs({ group }: { readonly group: string }): ComponentChildren {
  const [chroot, setChroot] = useState("");
  const headers = useHeaders(group);
  const pages = usePages(chroot);
  const root = isEtcd(group) ? "" : `/${chroot}/`.replaceAll(/\/+/g, "/");
  const load = (signal: AbortSignal) => readJobs({ group, root, headers, signal }, pages.from);
  const { value, refusal } = useRepeated(JSON.stringify([root, pages.from, headers]), load, POLL_MS) ?? {};
  return (
    <section class="card titled" id={`jobs-${group}`}>
      <h2>
        <b>{group}</b>
      </h2>
      <Access group={group} refusal={refusal} />
      {!isEtcd(group) && (
        <label class="row">
          Your clients’ chroot
          <input
            type="text"
            autocapitalize="none"
            placeholder="/"
            onChange={(event) => setChroot(event.currentTarget.value)}
          />
        </label>
      )}
      <Pager pages={pages} next={value?.next} />
      {value?.jobs.length === 0 && (
        <p class="hint">No job has been scheduled. You see only the jobs that you have permission to read.</p>
      )}
      {value !== undefined && value.jobs.length > 0 && (
        <table class="things queues" aria-label={`Jobs of ${group}`}>
          <thead>
            <tr>
              <th>Job</th>
              <th>Last run</th>
              <th>Next due</th>
            </tr>
          </thead>
          <tbody>{value.jobs.map(rowOf)}</tbody>
        </table>
      )}
    </section>
  );
}

function rowOf({ name, schedule, nextDue, lastRun, running }: JobStatus): ComponentChildren {
  const lateMs = Date.now() - nextDue;
  return (
    <tr key={name}>
      <th scope="row">
        {name} <span class="hint">{scheduleText(schedule)}</span>
      </th>
      <td data-label="Last run">
        <ul>
          {running !== undefined && (
            <li>
              <b>running</b> for {lengthOf(Date.now() - running.startedAt)} on {running.instance}
              <div class="hint">due {timeOf(running.due)}</div>
            </li>
          )}
          {lastRun !== undefined && (
            <li>
              <b class={lastRun.outcome === "succeeded" ? undefined : "bad"}>{OUTCOMES[lastRun.outcome]}</b>
              {lastRun.durationMs !== undefined && ` after ${lengthOf(lastRun.durationMs)}`} on {lastRun.instance}
              <div class="hint">due {timeOf(lastRun.due)}</div>
            </li>
          )}
          {running === undefined && lastRun === undefined && <li class="hint">none yet</li>}
        </ul>
      </td>
      <td data-label="Next due">
        {timeOf(nextDue)} {lateMs > 2 * POLL_MS && <b class="bad">overdue by {duration(lateMs)}</b>}
      </td>
    </tr>
  );
}

function timeOf(ms: number): string {
  return new Date(ms).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "long" });
}

function lengthOf(ms: number): string {
  return ms < 1000 ? `${Math.max(0, ms)} ms` : duration(ms);
}

interface Store {
  readonly group: string;
  /** What stands before a client's key in this store: nothing in etcd, and the chroot between slashes in ZooKeeper. */
  readonly root: string;
  readonly headers: RequestHeaders;
  readonly signal: AbortSignal;
}

async function readJobs({ group, root, headers, signal }: Store, from: string): Promise<Answer<JobPage>> {
  let refused: Refusal | undefined;
  /** Resolves to undefined if the key does not exist. */
  const ask = async <T,>(view: string, body: object, read?: (response: Response) => Promise<T>) => {
    const { value, refusal } = await post<T>(`/views/${group}/${view}`, body, headers, read, signal);
    if (refusal === undefined || refusal.code === "notFound") return value;
    refused = refusal;
    throw new Error(refusal.error);
  };
  const below = (key: string, start = "") =>
    ask<Listing>("list", { path: root + key + (isEtcd(group) ? "/" : ""), from: start });
  const source = {
    get: (key: string) => ask("value", { path: root + key }, (response) => response.text()),
    isHeld: async (name: string) => ((await below(queueKey(name)))?.total ?? 0) > 0,
  };
  try {
    const { entries = [], next } = (await below(listKey("").slice(0, -1), from)) ?? {};
    const keys = entries.map(({ path }) => path.slice(root.length));
    const jobs = await Promise.all(keys.map(async (key) => jobStatus(key, (await source.get(key)) ?? "", source)));
    return { value: { jobs: jobs.toSorted((a, b) => (a.name < b.name ? -1 : 1)), next } };
  } catch (error) {
    return { refusal: refused ?? { error: messageOf(error) } };
  }
}

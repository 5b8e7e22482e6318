/** Combines several observers of one simulation. */

import type { Process, Vocabulary } from "@quorate/kernel";

import type { Observer } from "../simulator/observer.ts";
import type { Workload } from "../subject.ts";

type AnyObserver = Observer<Vocabulary, Process<Vocabulary>>;

/** Builds an observer from those hooks that a workload defines. */
export function hooksOf(workload: Workload): AnyObserver {
  const observer: { -readonly [K in keyof AnyObserver]: AnyObserver[K] } = {};
  if (workload.started !== undefined) observer.started = (node, process) => workload.started!(node, process);
  if (workload.stopped !== undefined) observer.stopped = (node, kept, lost) => workload.stopped!(node, kept, lost);
  if (workload.wiped !== undefined) observer.wiped = (node) => workload.wiped!(node);
  if (workload.persisted !== undefined) {
    observer.persisted = (node, record, position) => workload.persisted!(node, record, position);
  }
  if (workload.durable !== undefined) observer.durable = (node, position) => workload.durable!(node, position);
  if (workload.checkpointed !== undefined)
    observer.checkpointed = (node, records) => workload.checkpointed!(node, records);
  if (workload.sent !== undefined) observer.sent = (from, to, message) => workload.sent!(from, to, message);
  if (workload.noted !== undefined) observer.noted = (node, note) => workload.noted!(node, note);
  if (workload.output !== undefined) observer.output = (node, output) => workload.output!(node, output);
  return observer;
}

/** Combines two observers into one that calls `one` and then `two` for each event. */
export function both(one: AnyObserver, two: AnyObserver): AnyObserver {
  return {
    started(...args) {
      one.started?.(...args);
      two.started?.(...args);
    },
    stopped(...args) {
      one.stopped?.(...args);
      two.stopped?.(...args);
    },
    wiped(...args) {
      one.wiped?.(...args);
      two.wiped?.(...args);
    },
    persisted(...args) {
      one.persisted?.(...args);
      two.persisted?.(...args);
    },
    durable(...args) {
      one.durable?.(...args);
      two.durable?.(...args);
    },
    checkpointed(...args) {
      one.checkpointed?.(...args);
      two.checkpointed?.(...args);
    },
    sent(...args) {
      one.sent?.(...args);
      two.sent?.(...args);
    },
    armed(...args) {
      one.armed?.(...args);
      two.armed?.(...args);
    },
    noted(...args) {
      one.noted?.(...args);
      two.noted?.(...args);
    },
    output(...args) {
      one.output?.(...args);
      two.output?.(...args);
    },
    answered(...args) {
      one.answered?.(...args);
      two.answered?.(...args);
    },
    steps(...args) {
      one.steps?.(...args);
      two.steps?.(...args);
    },
    stepped(...args) {
      one.stepped?.(...args);
      two.stepped?.(...args);
    },
  };
}

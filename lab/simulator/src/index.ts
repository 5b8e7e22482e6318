export { ForwardingContext, EagerSends } from "./exam/contexts.ts";
export { EXAM_BUDGET, examine, type ExamOptions, type Found, type ExamResult } from "./exam/exam.ts";
export { bugProblem, seedsProblem } from "./exam/trials.ts";
export type { Action, Outside } from "./run/action.ts";
export { actionText, perform } from "./run/action.ts";
export { Agenda } from "./run/agenda.ts";
export { type SeedPlan, runOfSeed, Tally } from "./run/seeds.ts";
export { type Intervention, readToken, token } from "./run/intervention.ts";
export { randomOf } from "./run/clients.ts";
export { RunDigest } from "./run/digest.ts";
export { BUDGET } from "./run/plan.ts";
export { type Finding, type Outcome, Play, play, type PlayOptions, type Spectator } from "./run/play.ts";
export { decodeRun, encodeRun, LISTED, type Run, RunError, settingsOf, subjectOf } from "./run/run.ts";
export { SCENARIOS } from "./run/scenario.ts";
export { listed, shrink, type Shrunk, type ShrinkOptions } from "./run/shrink.ts";
export type { Substitute } from "./simulator/disk.ts";
export { substitution } from "./simulator/substitution.ts";
export { SeededChoices } from "./simulator/choices.ts";
export type { SimulationOptions } from "./simulator/options.ts";
export { Simulation } from "./simulator/simulation.ts";
export type { Observer } from "./simulator/observer.ts";
export { NO_FAULTS, type Conditions } from "./simulator/conditions.ts";
export type {
  Bug,
  Cluster,
  Mark,
  Parameter,
  Parameters,
  Settings,
  Settled,
  Subject,
  Tolerance,
  Workload,
  RunView,
} from "./subject.ts";
export type { ScriptAdapter } from "./transcript/script-adapter.ts";
export { replay, type Replayed, ScriptError } from "./transcript/replay.ts";
export { causesOf } from "./trace/causes.ts";
export { effectTexts, eventText, type TextOptions, traceText } from "./trace/text.ts";
export { type Effect, type TraceEvent, Tracer } from "./trace/trace.ts";
export type { TraceFile } from "./trace/trace-file.ts";
export { type Answered, defineProtocol, type ProtocolDefinition } from "./custom/definition.ts";
export { customLimits, customModel } from "./custom/model.ts";
export { checkDeterminism, customSubject } from "./custom/subject.ts";
export { Distortion } from "./hostile/distortion.ts";

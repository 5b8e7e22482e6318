/**
 * Stands in for Kubernetes' kubelet, which cannot run without a container engine. It runs a pod's containers as plain
 * processes, with their commands, variables, volumes and probes.
 *
 * Each pod gets a loopback address of its own, and DNS names in the domain `cluster.test`. Each volume becomes a
 * directory, whose path replaces the mount path in commands, variables and ConfigMaps. Security contexts, resource
 * limits and network policies have no effect here.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { ownAddress } from "@quorate/testkit/addresses";
import { NameTable } from "@quorate/testkit/name-table";
import { COMMAND } from "@quorate/testkit/node-process";
import { Program, type Ran } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { IMAGE } from "./image.ts";
import { type Container, filesOf, find, type KubernetesObject, type PodSpec, type Probe } from "./objects.ts";

/** The deadline for a pod to become ready. Five nodes may be starting at once on two busy cores. */
const READY_MS = 90_000;
const LOOKUP = new URL("../../testkit/dist/table-lookup.js", import.meta.url).href;

export class Kubelet {
  /** The objects from which pods take their variables and files. */
  objects: readonly KubernetesObject[] = [];
  private readonly directory: string;
  private readonly names: NameTable;
  private readonly hosts = new Map<string, string>();
  private readonly specs = new Map<string, PodSpec>();
  private readonly processes = new Map<string, Program>();

  constructor(directory: string) {
    this.directory = directory;
    fs.mkdirSync(path.join(directory, "bin"));
    fs.symlinkSync(COMMAND, path.join(directory, "bin", "quorate"));
    this.names = new NameTable(path.join(directory, "names"), { addresses: {} });
  }

  host(pod: string): string {
    return this.hosts.get(pod) ?? assert.fail(`${pod} was never created`);
  }

  /** The directory that holds a PersistentVolumeClaim's files. */
  claim(name: string): string {
    return path.join(this.directory, "claims", name);
  }

  /** The process of the container that was started last in a pod. */
  process(pod: string): Program {
    return this.processes.get(pod) ?? assert.fail(`${pod} was never started`);
  }

  /** Gives a pod a new address, as happens whenever Kubernetes creates one. None of its containers starts yet. */
  create(pod: string, spec: PodSpec): void {
    this.specs.set(pod, spec);
    this.hosts.set(pod, ownAddress());
    const addresses = [...this.hosts].map(([name, host]) => [dnsName(name), [host]] as const);
    this.names.set({ addresses: Object.fromEntries(addresses) });
  }

  /** Starts a container of a pod, by default its main one. */
  start(pod: string, name?: string): Program {
    const container = this.container(pod, name);
    this.processes.set(pod, this.spawn(pod, container, [...container.command, ...(container.args ?? [])]));
    return this.process(pod);
  }

  /** Runs all containers of a job's pod one after another. Each must succeed. */
  async complete(pod: string, spec: PodSpec): Promise<void> {
    this.create(pod, spec);
    for (const { name } of [...(spec.initContainers ?? []), ...spec.containers]) {
      const { status, stderr } = await this.start(pod, name).complete();
      assert.equal(status, 0, stderr);
    }
  }

  /** Runs a command as `kubectl exec -i` does. */
  exec(pod: string, command: readonly string[], name?: string, input?: Buffer): Promise<Ran> {
    const program = this.spawn(pod, this.container(pod, name), command);
    if (input !== undefined) program.child.stdin!.write(input);
    return program.complete();
  }

  /** Waits until the pods pass all their probes. A container that exits meanwhile is started again. */
  async ready(...pods: readonly string[]): Promise<void> {
    for (const pod of pods) {
      const { startupProbe, livenessProbe, readinessProbe } = this.container(pod);
      let output = "";
      const isReady = async (): Promise<boolean> => {
        const { stdout, stderr, isEnded } = this.process(pod);
        if (stdout + stderr !== "") output = stdout + stderr;
        if (isEnded) this.start(pod);
        for (const probe of [startupProbe, livenessProbe, readinessProbe]) {
          assert.ok(await this.passes(pod, probe!), output.slice(-2000));
        }
        return true;
      };
      await until(`${pod} is ready`, isReady, READY_MS);
    }
  }

  async kill(...pods: readonly string[]): Promise<void> {
    await Promise.all(pods.map((pod) => this.process(pod).killed()));
  }

  stop(): Promise<void> {
    return this.kill(...this.processes.keys());
  }

  private container(pod: string, name?: string): Container {
    const { containers, initContainers = [] } = this.specs.get(pod)!;
    const all = [...containers, ...initContainers];
    return all.find((each) => name === undefined || each.name === name) ?? assert.fail(name);
  }

  private async passes(pod: string, { httpGet }: Probe): Promise<boolean> {
    const port = this.container(pod).ports?.find(({ name }) => name === httpGet.port);
    const url = `http://${this.host(pod)}:${port?.containerPort}${httpGet.path}`;
    const response = await fetch(url).catch(() => undefined);
    await response?.text();
    return response?.ok === true;
  }

  private spawn(pod: string, container: Container, command: readonly string[]): Program {
    const translated = this.mount(pod, container);
    const given = Object.entries(this.variables(pod, container));
    const [program = "", ...args] = command.map(translated);
    return new Program(program, args, {
      ...Object.fromEntries(given.map(([name, value]) => [name, translated(value)])),
      // A container's root file system is read-only, so give it a home directory in which it cannot write either.
      HOME: "/dev/null",
      PATH: `${path.join(this.directory, "bin")}:${process.env["PATH"] ?? ""}`,
      NODE_OPTIONS: `--import=${LOOKUP}`,
      NAME_TABLE_FILE: this.names.file,
    });
  }

  private variables(pod: string, { envFrom = [], env = [] }: Container): Record<string, string> {
    const variables = { ...IMAGE.environment };
    for (const { configMapRef } of envFrom) {
      Object.assign(variables, find(this.objects, "ConfigMap", configMapRef.name).data);
    }
    for (const { name, value, valueFrom } of env) {
      if (valueFrom !== undefined) assert.equal(valueFrom.fieldRef.fieldPath, "metadata.name");
      variables[name] = (value ?? pod).replaceAll(/\$\((\w+)\)/g, (_, other: string) => {
        return variables[other] ?? assert.fail(other);
      });
    }
    return variables;
  }

  /**
   * Fills the directories of a container's volumes. Returns a function that replaces the mount paths and the pod's own
   * address in a text with those on this machine.
   */
  private mount(pod: string, { volumeMounts }: Container): (text: string) => string {
    const { volumes } = this.specs.get(pod)!;
    const mounts = volumeMounts.map(({ name, mountPath }) => {
      // A StatefulSet's template does not list the volumes of its claims. The controller names those after the pod.
      const ofTemplate = { name, persistentVolumeClaim: { claimName: `${name}-${pod}` } };
      const volume = volumes.find((each) => each.name === name) ?? ofTemplate;
      const claim = volume.persistentVolumeClaim?.claimName;
      const directory = claim ? this.claim(claim) : path.join(this.directory, "pods", pod, name);
      return { mountPath, directory, files: this.filesIn(volume) };
    });
    const places = new Map(mounts.map(({ mountPath, directory }) => [mountPath, directory]));
    const pattern = new RegExp([...places.keys(), String.raw`0\.0\.0\.0`, "localhost(?=:)"].join("|"), "g");
    const translated = (text: string): string => {
      return text.replaceAll(
        pattern,
        (found) => places.get(found) ?? (found === "localhost" ? dnsName(pod) : this.host(pod)),
      );
    };
    for (const { directory, files } of mounts) {
      // A fresh ext4 volume is not empty.
      fs.mkdirSync(path.join(directory, "lost+found"), { recursive: true });
      for (const [name, text] of Object.entries(files)) {
        // Replace the file in one step, because a running node may be reading it.
        fs.writeFileSync(path.join(directory, "next"), translated(text), { mode: 0o440 });
        fs.renameSync(path.join(directory, "next"), path.join(directory, name));
      }
    }
    return translated;
  }

  private filesIn({ configMap, secret }: PodSpec["volumes"][number]): Readonly<Record<string, string>> {
    if (configMap) return filesOf(find(this.objects, "ConfigMap", configMap.name));
    return secret ? filesOf(find(this.objects, "Secret", secret.secretName)) : {};
  }
}

/** The full DNS name of a member's pod. */
export function dnsName(pod: string): string {
  return `${pod}.quorate.default.svc.cluster.test`;
}

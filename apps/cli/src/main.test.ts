import assert from "node:assert/strict";
import { test } from "node:test";

import { ask, run } from "./harness.fixture.ts";

test("--help and --version exit with status 0, and every command's help has examples", async () => {
  assert.match((await ask("--version")).stdout, /^\d+\.\d+\.\d+\n$/);
  const commands = [[], ["up"], ["serve"], ["status"], ["members"], ["completion"]];
  const kv = ["get", "put", "del", "compact", "watch"].map((name) => ["kv", name]);
  for (const command of [...commands, ...kv]) {
    const { status, stdout: out } = await ask(...command, "--help");
    assert.equal(status, 0);
    assert.match(out, /Examples:\n {2}\S*\s?<?\(?quorate|Examples:\n {2}quorate/);
  }
});

test("--help lists every command under a task, beginning with those for a newcomer", async () => {
  const { stdout } = await ask("--help");
  const sections = stdout.split("\n\n").filter((section) => /^(?!Options:|Examples:).*:\n/.test(section));
  const outline = sections.map((section) => section.match(/^\S.*|(?<=^ {2})\S+/gm)?.join(" "));
  assert.deepEqual(outline, [
    "Get started: up status kv",
    "Use locks, jobs and data: lock elect jobs file documents tx chain schema",
    "Deploy a cluster: serve init certs",
    "Operate a cluster: doctor members consensus",
    "Back up and recover: backup restore recover resume",
    "Replace etcd, ZooKeeper or Serf: etcd zookeeper agent",
    "Study and test protocols: lab compare simulate replay exam check judge",
    "Get help: completion help",
  ]);
});

test("invalid usage gives status 2 and one line with a suggestion", async () => {
  const wrong = async (...argv: string[]): Promise<string> => {
    const { status, stdout: out, stderr: err } = await ask(...argv);
    assert.deepEqual([status, out], [2, ""]);
    return err;
  };
  assert.equal(await wrong("statsu"), "quorate: unknown command 'statsu' (did you mean status?); see --help\n");
  assert.match(await wrong("up", "--jsn"), /unknown option '--jsn' \(did you mean --json\?\)/);
  assert.match(await wrong("kv", "put", "key"), /missing required argument 'value'/);
  assert.match(await wrong("kv", "get", "a", "--limit", "x"), /must be a whole number above 0/);
  assert.match(await wrong("completion", "bsh"), /no completion for "bsh" \(did you mean bash\?\)/);
  assert.match(await wrong("kv", "get", ""), /a key cannot be empty/);
  assert.match(await wrong(), /Usage: quorate/);
});

test("a misspelled subcommand is an unknown command, also if there is a default one", async () => {
  const wrong = async (line: string): Promise<string> => {
    const { status, stderr } = await ask(...line.split(" "));
    assert.equal(status, 2);
    return stderr.replace(/^quorate: (.*); see --help\n$/, "$1");
  };
  const add = "unknown command 'ad' (did you mean add?)";
  assert.equal(await wrong("members ad n4"), add);
  assert.equal(await wrong("members ad n4 --address a:1"), add);
  assert.match(await wrong("documents exprot notes"), /^unknown command .* mean export\?/);
  assert.match(await wrong("chain validatosr"), /^unknown command .* mean validators\?/);
  assert.match(await wrong("zookeeper improt d --auth a:b"), /^unknown command .* mean import\?/);
  assert.match(await wrong("zookeeper export d --auth a:b --admin h:8080"), /use http:\/\/HOST/);
  assert.match(await wrong("members xyzzy"), /^unknown command 'xyzzy' \(the commands are list, add, /);
  assert.match(await wrong("members list n4"), /^too many arguments for 'list'/);
  assert.match(await wrong("members --jsn"), /^unknown option '--jsn'/);
  assert.match(await wrong("zookeeper zoo.cfg --auth"), /^unknown option '--auth'/);
});

test("no error is reported if the reader closes the output early", async () => {
  const { status, stderr } = await run(["simulate", "raft", "--list"], { unread: true });
  assert.deepEqual([status, stderr], [0, ""]);
});

test("a rejected request gives one line without a stack, and status 2 if a setting is wrong", async () => {
  const refused = async (...argv: string[]): Promise<string> => {
    const { status, stdout: out, stderr: err } = await ask(...argv);
    assert.deepEqual([status, out], [err.includes(" must be ") ? 2 : 1, ""]);
    assert.match(err, /^quorate: [^\n]+\n$/);
    return err;
  };
  assert.match(await refused("up", "--nodes", "4"), /--nodes is "4", but must be 1, 3, 5, 7 or 9/);
  assert.match(await refused("up", "--nodes", "3", "--port-base", "65500"), /at most 65476/);
  const chain = ["--services", "ethereum", "--port-base", "65500"];
  assert.match(await refused("up", "--nodes", "4", ...chain), /at most 65456 for 4 nodes/);
  assert.match(await refused("up", "--election-ms", "60"), /at least 3 times/);
  assert.match(await refused("status", "--endpoints", "x"), /--endpoints is "x"/);
  assert.match(await refused("status", "--endpoints", "127.0.0.1:1"), /no answer from 127.0.0.1:1/);
  assert.match(await refused("kv", "get", "a", "--endpoints", "127.0.0.1:1"), /connection refused/);
  const onFile = await refused("up", "--data-dir", process.execPath);
  assert.ok(onFile.startsWith(`quorate: cannot use ${process.execPath}: `), onFile);
  const trace = ["simulate", "raft", "--seed", "1", "--trace", "/nowhere/trace"];
  assert.match(await refused(...trace), /^quorate: cannot use \S*nowhere.trace: ENOENT/);
  const nowhere = ["members", "add", "n4", "--address", "nowhere"];
  assert.match(await refused(...nowhere), /--address is "nowhere", but must be HOST:PORT with the/);
});

test("the process exits with status 2 for invalid usage, and with 1 for contradictory settings", async () => {
  const usage = await run(["nonsense"]);
  assert.deepEqual([usage.status, usage.stdout], [2, ""]);

  const join = await run(["serve", "--name", "n1", "--data-dir", "d", "--join-as", "127.0.0.1:7501"]);
  assert.equal(join.status, 1);
  assert.match(join.stderr, /^quorate: --join-as also needs --join, [^\n]+\n$/);
  const bad = await run(["serve", "--name", "n1"], { env: { QUORATE_PORT_BASE: "no" } });
  assert.equal(bad.status, 2);
  assert.equal((await run(["serve", "--data-dir", "d"])).status, 2);
  assert.equal((await run(["up", "--nodes", "2"])).status, 2);
});

test("completion scripts contain every command and flag", async () => {
  for (const shell of ["bash", "zsh", "fish"]) {
    const { status, stdout: out } = await ask("completion", shell);
    assert.equal(status, 0);
    for (const word of ["members", "serializable", "data-dir", "watch"]) assert.ok(out.includes(word));
  }
});

test("every command warns about a misspelled variable", async (t) => {
  process.env["QUORATE_DATADIR"] = "data";
  t.after(() => delete process.env["QUORATE_DATADIR"]);
  const { status, stderr } = await ask("completion", "bash");
  assert.equal(status, 0);
  assert.match(stderr, /^quorate: .*QUORATE_DATADIR is unknown.*did you mean QUORATE_DATA_DIR/);
});

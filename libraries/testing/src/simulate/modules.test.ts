import assert from "node:assert/strict";
import fs from "node:fs";
import { createRequire } from "node:module";
import os from "node:os";
import path from "node:path";
import { env } from "node:process";
import { test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

import { simulate } from "@quorate/package/testing";
import { type Body, failureOf } from "./failure.fixture.ts";

const CALM = { seeds: 2, faults: [] } as const;
const COUNTER = "let count = 0; module.exports = () => ++count;";
const HTTP = 'process.getBuiltinModule("http")';

/** Writes a project into a temporary folder, and returns the path of its first file. */
function project(t: TestContext, files: Record<string, string>): string {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-entry-"));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  // Without its own package.json, the project would take its module system from a folder above the temporary one.
  fs.writeFileSync(path.join(directory, "package.json"), "{}");
  for (const [name, code] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(directory, name)), { recursive: true });
    fs.writeFileSync(path.join(directory, name), code);
  }
  return path.join(directory, Object.keys(files)[0]!);
}

const ask = async (host: string): Promise<string> => (await fetch(`http://${host}`)).text();

for (const [file, header] of Object.entries({
  "main.cjs": `const [own, named, shared] = ["./own.cjs", "named", "shared"].map((name) => require(name));
    const lazy = () => require("./lazy.cjs")();
    if (require.main === module)`,
  "main.mjs": `import own from "./own.cjs"; import named from "named"; import shared from "shared";
    const lazy = async () => (await import("./lazy.mjs")).next();
    await new Promise((resolve) => setTimeout(resolve, 1000));
    if (process.argv[1] === import.meta.filename)`,
})) {
  test(`each start of ${file} has its own modules, but shares packages`, async (t) => {
    const main = project(t, {
      [file]: `${header} ${HTTP}.createServer(async (_, response) => {
        shared();
        response.end(process.env.WHO + own() + named() + (await lazy()));
      }).listen(80);
      process.once("SIGTERM", () => {});`,
      "own.cjs": COUNTER,
      "lazy.cjs": COUNTER,
      "lazy.mjs": "let count = 0; export const next = () => ++count;",
      "node_modules/named/index.js": COUNTER,
      "node_modules/shared/index.js": COUNTER,
    });
    const count = (name: string) => (createRequire(main)(name) as () => number)();
    const listeners = process.listenerCount("SIGTERM");
    count("./own.cjs");
    await simulate(CALM, async ({ host }) => {
      const [a] = ["a", "b"].map((WHO) => host(WHO, main, { env: { WHO }, ownPackages: ["named"] }));
      const before = count("shared");
      assert.deepEqual([await ask("a"), await ask("b"), await ask("a")], ["a111", "b111", "a222"]);
      a!.restart();
      assert.deepEqual([await ask("a"), await ask("b")], ["a111", "b222"]);
      assert.deepEqual([count("shared") - before, process.env["WHO"]], [6, undefined]);
    });
    assert.deepEqual([count("./own.cjs"), process.listenerCount("SIGTERM")], [2, listeners]);
  });
}

test("a mutex in a module's variable protects one instance, but not two", async (t) => {
  const main = project(t, {
    "main.js": `let last = Promise.resolve();
      const increment = async () => fetch("http://test/" + ((await (await fetch("http://test")).json()) + 1));
      ${HTTP}.createServer((_, response) => (last = last.then(increment).then(() => response.end()))).listen(80);`,
  });
  const onHosts =
    (...names: string[]): Body =>
    async ({ hosts, serve }) => {
      let row = 0;
      serve(({ url }) => Response.json((row = Number(url.split("/").at(-1)) || row)));
      await hosts(2, main);
      await Promise.all(names.map(ask));
      assert.ok(row === 2, "an update was lost");
    };
  await simulate(CALM, onHosts("host1", "host1"));
  assert.match((await failureOf(CALM, onHosts("host1", "host2"))).message, /an update was lost/);
});

test("a program that exits is started again only if a fault can explain that", async (t) => {
  const main = project(t, {
    "main.js": 'fetch("http://test").then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1));',
  });
  await simulate(CALM, async ({ host, serve, network }) => {
    let requests = 0;
    serve(() => Response.json(++requests));
    host("job", main);
    network.isolate("job");
    setTimeout(network.heal, 15_000);
    await sleep(60_000);
    assert.equal(requests, 1);
  });
  const { message } = await failureOf(CALM, async ({ host, serve }) => {
    serve(() => new Response("", { status: 500 }));
    await sleep(5000, host("job", main));
  });
  assert.match(message, /on the host "job".*\n.*exited with the code 1/);
});

test("after a fault, a server's uncaught error causes a restart only if the server does not listen yet", async (t) => {
  const main = project(t, {
    "main.js": `fetch("http://test").then(() => ${HTTP}.createServer(() => boom).listen(80));`,
  });
  const reportOf = async (listens: boolean): Promise<string> => {
    const { message } = await failureOf(CALM, async ({ host, serve, network }) => {
      serve(() => new Response());
      host("server", main, { listens });
      network.isolate("server");
      await sleep(15_000).then(network.heal);
      await ask("server");
    });
    return message;
  };
  assert.match(await reportOf(true), /on the host "server".*\n.*boom[^]*server +exits: fetch failed/);
  // The file has listened in the runs above. A fresh process would not know that, so it must make no difference.
  assert.match(await reportOf(false), /on the host "server".*\n.*fetch failed[^]*pass \{ listens: true \}/);
});

test("a worker's unhandled rejection is reported with the call that lacks an await", async (t) => {
  const main = project(t, {
    "main.js": `async function report() { await fetch("http://test"); }
      function forgetful() { report(); }
      setTimeout(forgetful, 10);`,
  });
  const { message, timeline } = await failureOf(CALM, async ({ host, serve, network }) => {
    serve(() => new Response());
    host("worker", main);
    network.isolate("worker");
    await sleep(15_000);
  });
  assert.match(message, /on the host "worker".*\n +An unhandled rejection: TypeError: fetch failed\n/);
  assert.match(message, /was created\n +at report .*main\.js:1:\d+\)\n +at .*forgetful .*main\.js:2:/);
  assert.match(message, /unhandledRejections: "crash"/);
  assert.doesNotMatch(timeline.join("\n"), /listens/);
});

test("an unhandled rejection can count as a crash, but an uncaught exception still fails the test", async (t) => {
  const main = project(t, {
    "main.js": `let count = 0;
      ${HTTP}.createServer(({ url }, response) => {
        if (url === "/reject") Promise.reject(new Error("unheard"));
        else if (url === "/throw") throw new Error("boom");
        else response.end(String(++count));
      }).listen(80);`,
  });
  const { message } = await failureOf(CALM, async ({ host }) => {
    host("server", main, { unhandledRejections: "crash" });
    assert.deepEqual([await ask("server"), await ask("server")], ["1", "2"]);
    await assert.rejects(ask("server/reject"));
    await sleep(1100);
    assert.equal(await ask("server"), "1");
    await ask("server/throw");
  });
  assert.match(message, /"server".*\n +Error: boom[^]*server +crashes with an unhandled rejection: unheard/);
  assert.doesNotMatch(message, /unhandledRejections/);
});

async function rejectUnheard(): Promise<void> {
  void Promise.reject(new Error("unheard"));
  await sleep(10);
}

test("the report of an unhandled rejection offers its option for a host's function, but not for the test's", async () => {
  const ofHost = await failureOf(CALM, async ({ hosts }) => void (await hosts(1, rejectUnheard)));
  assert.match(ofHost.message, /An unhandled rejection: Error: unheard[^]*unhandledRejections/);
  const ofTest = await failureOf(CALM, rejectUnheard);
  assert.match(ofTest.message, /An unhandled rejection: Error: unheard/);
  assert.doesNotMatch(ofTest.message, /unhandledRejections/);
});

test("a host that the test crashes while it waits for its restart stays down", () =>
  simulate(CALM, async ({ host }) => {
    let starts = 0;
    const server = host("server", () => (starts++, rejectUnheard()), { unhandledRejections: "crash" });
    await sleep(500);
    server.crash();
    await sleep(5000);
    assert.equal(starts, 1);
  }));

test("a wrong value of unhandledRejections is refused", async () => {
  const options = { unhandledRejections: "ignore" as "crash" };
  const { message } = await failureOf(CALM, ({ hosts }) => hosts(1, () => {}, options));
  assert.match(message, /must be "fail" or "crash"/);
});

test("a program that exits because another host has crashed with an unhandled rejection is restarted", (t) => {
  const main = project(t, { "main.js": `fetch("http://server").then(() => process.exit(0), () => process.exit(1));` });
  return simulate(CALM, async ({ host }) => {
    let requests = 0;
    const answer = (): Promise<Response> => {
      if (++requests === 1) void Promise.reject(new Error("unheard"));
      return sleep(10, new Response());
    };
    host("server", (self) => self.serve(answer), { unhandledRejections: "crash" });
    host("client", main);
    await sleep(5000);
    assert.equal(requests, 2);
  });
});

test("an ES entry file is the main module, and the modules that it imports are not", async (t) => {
  const checks = `[import.meta.main === true, import.meta.url === process.getBuiltinModule("url").pathToFileURL(process.argv[1]).href]`;
  for (const file of ["main.mjs", "main.js"]) {
    const main = project(t, {
      [file]: `#!/usr/bin/env node
        import other from "./other.mjs";
        const answer = [${checks}, other].join();
        ${HTTP}.createServer((_, response) => response.end(answer)).listen(80) // The file ends in this comment.`,
      "other.mjs": `export default ${checks};`,
      "package.json": "{}",
    });
    await simulate(CALM, async ({ hosts }) => {
      await hosts(2, main);
      for (const name of ["host1", "host2"]) assert.equal(await ask(name), "true,true,false,false");
    });
  }
});

test("a server that never listens fails the test, even if its clients tolerate errors", async (t) => {
  const main = project(t, { "main.js": "" });
  const dialing =
    (listens?: boolean): Body =>
    ({ host }) =>
      Promise.allSettled([ask(host("host1", main, { listens }).name)]);
  const declaring: Body = ({ hosts }) => hosts(1, main, { listens: true });
  for (const body of [declaring, dialing()])
    assert.match((await failureOf({ seeds: 3 }, body)).message, /"host1" never listened.*\n.*NODE_ENV/);
  await simulate({ seeds: 3 }, dialing(false));
  const { message } = await failureOf(CALM, ({ host }) => ask(host("a", main).name));
  assert.match(message, /fetch failed[^]*had not begun to listen: a\./);
});

test("a server that only faults keep from listening does not fail the test", async (t) => {
  const main = project(t, { "main.js": `fetch("http://test").then(() => ${HTTP}.createServer().listen(80));` });
  let hindered = 0;
  for (let seed = 1; seed <= 30; seed++) {
    await simulate({ seed }, async ({ host, serve }) => {
      let requests = 0;
      serve(() => Response.json(++requests));
      const server = host("server", main, { listens: true });
      // The test ends before the restarted server can listen. That the server listened before its restart must be
      // enough.
      await sleep(500).then(server.restart);
      if (requests === 0) hindered++;
    });
  }
  assert.ok(hindered > 0, "no fault kept the server from starting");
});

test("a native addon among the application's files is loaded only once", async (t) => {
  const main = project(t, { "main.js": 'require("./addon.node");', "addon.node": "" });
  const dlopen = t.mock.method(process, "dlopen", () => {});
  await simulate(CALM, ({ hosts }) => hosts(2, main));
  assert.equal(dlopen.mock.callCount(), 1);
});

test("an escape during a program's start fails the run even after a fault", async (t) => {
  const main = project(t, { "main.js": 'fetch("http://test").catch(() => require("child_process").exec("true"));' });
  const { message } = await failureOf(CALM, async ({ host, network }) => {
    host("a", main, { listens: true });
    network.isolate("a");
    await sleep(15_000);
  });
  assert.match(message, /through a child process/);
});

test("a loader may use threads, child processes and files, but the module that it loads may not", async (t) => {
  const uses = [
    'new (require("worker_threads").Worker)("", { eval: true });',
    'require("child_process").execSync("exit 0");',
    'require("fs").writeFileSync(__dirname + "/cache", "");',
  ];
  const main = project(t, {
    "main.js": 'require("./app.compiled");',
    "app.compiled": "",
    "loader.js": `require.extensions[".compiled"] = (module, file) => { ${uses.join("")} module._compile(process.env.CODE, file); };`,
  });
  createRequire(main)("./loader.js");
  const running =
    (CODE: string): Body =>
    ({ hosts }) =>
      hosts(1, main, { env: { CODE } });
  await simulate(CALM, running(""));
  for (const code of uses) assert.match((await failureOf(CALM, running(code))).message, /escaped the simulation/);
});

test("a program can load its own .env file, and make sure that a folder exists", async (t) => {
  const main = project(t, {
    "main.js": `process.loadEnvFile(__dirname + "/.env");
      require("fs").mkdirSync(__dirname, { recursive: true });
      require("assert").equal(process.env.WHO + process.env.WHAT, "ab");`,
    ".env": "WHO=b\nWHAT=b",
  });
  await simulate(CALM, ({ hosts }) => hosts(2, main, { env: { WHO: "a" } }));
  assert.equal(process.env["WHAT"], undefined);
});

test("an entry file that cannot run says why", async (t) => {
  const cases: [string, RegExp][] = [
    [project(t, { "main.js": "process.exitCode = 3; process.exit()" }), /exited with the code 3[^]*\nRepeat it/],
    [project(t, { "main.js": "require('fs').mkdirSync(__dirname + '/new')" }), /through a file/],
    [project(t, { "main.js": "process.on('uncaughtException', () => {}); boom" }), /uncaughtException is ignored/],
    ["no-such.js", /there is no entry file/],
    [project(t, { "main.js": "throw new Error('boom')" }), /on the host "a".*\n.*boom/],
    [project(t, { "main.cjs": "require('./a.js')", "a.js": "export {}" }), /"type": "module"/],
    [project(t, { "main.mjs": "await 1; throw new Error('boom')" }), /boom[^]*\nRepeat it/],
  ];
  for (const [main, reason] of cases)
    assert.match((await failureOf(CALM, ({ host }) => host("a", main).done)).message, reason);
});

test("a name in ownPackages that is not installed is refused", async (t) => {
  const main = project(t, { "main.js": "" });
  const { message } = await failureOf(CALM, ({ hosts }) => hosts(1, main, { ownPackages: ["mistyped"] }));
  assert.match(message, /"mistyped", which is not installed/);
});

test("a host reads, changes and replaces only its own environment, also through a named import", () =>
  simulate(CALM, async ({ host }) => {
    const work = async ({ name }: { name: string }): Promise<void> => {
      env["ADDED"] = name;
      delete env["PATH"];
      await sleep(100);
      assert.deepEqual([env["WHO"], { ...env }["ADDED"], "PATH" in env], [name, name, false]);
      assert.ok(inspect(env).includes(`WHO: '${name}'`));
      const saved = process.env;
      process.env = { WHO: name + name };
      await sleep(100);
      assert.equal(process.env["WHO"], name + name);
      process.env = saved;
      assert.equal(process.env["WHO"], name);
      process.env = {};
    };
    await Promise.all(["a", "b"].map((WHO) => host(WHO, work, { env: { WHO } }).done));
    assert.deepEqual([process.env["ADDED"], "PATH" in process.env], [undefined, true]);
  }));

for (const [file, header] of Object.entries({
  "main.cjs": 'const { env, argv, pid } = process, { hostname } = require("os"), saved = require("saved");',
  "main.mjs": 'import { env, argv, pid } from "process"; import { hostname } from "os"; import saved from "saved";',
})) {
  test(`${file} and its packages can save parts of process`, async (t) => {
    const main = project(t, {
      [file]: `${header} process.argv.push(hostname());
        const answer = () => [env.WHO, saved.env.WHO, argv.slice(2), saved.argv[2], pid === process.pid].join();
        ${HTTP}.createServer((_, response) => response.end(answer())).listen(80);`,
      "node_modules/saved/index.js": "const { env, argv } = process; module.exports = { env, argv };",
    });
    // In the second simulation, the package still holds what it has saved during the first.
    for (const names of ["ab", "cd"]) {
      await simulate(CALM, async ({ host }) => {
        for (const WHO of names) host(WHO, main, { env: { WHO } });
        for (const name of names) assert.equal(await ask(name), `${name},${name},${name},${name},true`);
      });
    }
  });
}

test("each start has its own copy of an ES module that it requires", async (t) => {
  const main = project(t, {
    "main.cjs": `const own = require("./own.mjs");
      require("assert").ok(own.__esModule && own === require("./own.mjs"));
      const answer = async () => [own.default(), (await import("./own.mjs")).default(), own.count, require("named").next()];
      ${HTTP}.createServer(async (_, response) => response.end((await answer()).join())).listen(80);`,
    "own.mjs": "export let count = 0; export default () => ++count;",
    "node_modules/named/package.json": '{ "type": "module", "exports": "./lib/index.js" }',
    "node_modules/named/lib/index.js": 'export { default as next } from "./counter.cjs";',
    "node_modules/named/lib/counter.cjs": COUNTER,
  });
  await simulate(CALM, async ({ hosts }) => {
    await hosts(2, main, { ownPackages: ["named"] });
    assert.deepEqual([await ask("host1"), await ask("host2"), await ask("host1")], ["1,2,2,1", "1,2,2,1", "3,4,4,2"]);
  });
});

test("the advice for a connection that is kept on globalThis names that cause", async (t) => {
  t.after(() => Reflect.deleteProperty(globalThis, "keptSocket"));
  const main = project(t, {
    "main.js": '(globalThis.keptSocket ??= require("net").connect(80, "test")).write("GET");',
  });
  const { message } = await failureOf(CALM, async ({ host, serve }) => {
    serve(() => new Response());
    await sleep(1000, host("a", main));
  });
  assert.match(message, /an old connection.*globalThis/);
});

test("a program that has exited stays down if the test then restarts and crashes its host", async (t) => {
  const main = project(t, { "main.js": 'fetch("http://test").catch(() => process.exit(1));' });
  await simulate(CALM, async ({ host, serve, network }) => {
    let starts = 0;
    serve(() => sleep(60_000, Response.json(++starts)));
    const job = host("job", main);
    await sleep(300);
    network.reset("job", "test");
    await sleep(100).then(job.restart);
    await sleep(300).then(job.crash);
    await sleep(5000);
    assert.equal(starts, 2);
  });
});

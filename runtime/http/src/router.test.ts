import assert from "node:assert/strict";
import http from "node:http";
import { hostname } from "node:os";
import { test, type TestContext } from "node:test";

import { json } from "./response.ts";
import { readJson } from "./body.ts";
import { HttpPort } from "./http-port.ts";
import { type Route, router } from "./router.ts";

/** Serves a greeting for GET and an echo for POST. Resolves to the port. */
async function serve(t: TestContext): Promise<number> {
  const routes = new Map<string, Route>([
    ["/greeting", { method: "GET", answer: () => json(200, "hello") }],
    ["/list/*", { method: "GET", answer: ({ url }) => json(200, url) }],
    ["/broken", { method: "GET", answer: () => Promise.reject(new Error("no greeting today")) }],
    [
      "/echo",
      {
        method: "POST",
        answer: async (request) => {
          const body = await readJson(request, 100);
          return "refusal" in body ? body.refusal : json(200, body.value);
        },
      },
    ],
  ]);
  const port = new HttpPort({ handler: router({ routes: () => routes, headers: { "X-A": "b" } }) });
  t.after(() => port.close());
  return (await port.listen({ host: "127.0.0.1", port: 0 })).port;
}

test("requests are routed by path and method", async (t) => {
  const url = `http://127.0.0.1:${await serve(t)}`;
  const greeting = await fetch(`${url}/greeting?name=x`);
  assert.deepEqual([await greeting.json(), greeting.headers.get("x-a")], ["hello", "b"]);
  const head = await fetch(`${url}/greeting`, { method: "HEAD" });
  assert.deepEqual([head.status, head.headers.get("content-length")], [200, "8"]);
  assert.equal(await (await fetch(`${url}/list/any`)).json(), "/list/any");
  const missing = await fetch(`${url}/none`);
  assert.equal(missing.status, 404);
  assert.deepEqual(await missing.json(), {
    error: "/none does not exist",
    paths: ["/greeting", "/list/*", "/broken", "/echo"],
  });
  const put = await fetch(`${url}/echo`, { method: "PUT" });
  assert.deepEqual([put.status, put.headers.get("allow")], [405, "POST"]);
  const broken = await fetch(`${url}/broken`);
  assert.deepEqual([broken.status, await broken.json()], [500, { error: "no greeting today" }]);
});

test("a route with the method ANY gets the requests that no other route matches, even cross-site ones", async (t) => {
  const routes = new Map<string, Route>([
    ["/a/exact", { method: "POST", answer: () => json(200, "exact") }],
    ["/a/**", { method: "ANY", answer: () => json(200, "below") }],
  ]);
  const port = new HttpPort({ handler: router({ routes: () => routes }) });
  t.after(() => port.close());
  const url = `http://127.0.0.1:${(await port.listen({ host: "127.0.0.1", port: 0 })).port}`;
  const answer = async (path: string, init: RequestInit = {}): Promise<unknown> => {
    const response = await fetch(url + path, init);
    return response.ok ? response.json() : response.status;
  };
  const headers = { origin: "http://other.example" };
  assert.equal(await answer("/a/exact", { method: "POST" }), "exact");
  assert.equal(await answer("/a/exact", { method: "POST", headers }), 403);
  assert.equal(await answer("/a/exact"), "below");
  assert.equal(await answer("/a/b/c", { method: "PATCH", headers }), "below");
  assert.equal(await answer("/ab"), 404);
});

test("a JSON body must have the right type and a limited size", async (t) => {
  const url = `http://127.0.0.1:${await serve(t)}/echo`;
  const post = async (body: string, type: string = "application/json"): Promise<number> => {
    const headers = { "Content-Type": type };
    return (await fetch(url, { method: "POST", body, headers })).status;
  };
  assert.equal(await post("[1]"), 200);
  assert.equal(await post("[1"), 400);
  assert.equal(await post("[1]", "text/plain"), 415);
  assert.equal(await post(`"${"x".repeat(200)}"`), 413);
});

test("requests from pages of other sites are rejected, also with DNS rebinding", async (t) => {
  const port = await serve(t);
  const statusWith = (headers: http.OutgoingHttpHeaders): Promise<number | undefined> => {
    return new Promise((resolve, reject) => {
      const options = { port, host: "127.0.0.1", path: "/greeting", headers, agent: false };
      http.get(options, (response) => resolve(response.resume().statusCode)).on("error", reject);
    });
  };
  const own = `127.0.0.1:${port}`;
  assert.equal(await statusWith({ host: own, origin: `http://${own}` }), 200);
  assert.equal(await statusWith({ host: `localhost:${port}` }), 200);
  // Debian resolves the name of the machine to a loopback address.
  assert.equal(await statusWith({ host: `${hostname()}:${port}` }), 200);
  assert.equal(await statusWith({ host: own, origin: "http://evil.example" }), 403);
  assert.equal(await statusWith({ host: own, origin: "null" }), 403);
  // DNS rebinding: both headers contain the name of the other site.
  assert.equal(await statusWith({ host: "evil.example", origin: "http://evil.example" }), 403);
});

test("a response counts against the memory budget until it is sent", async (t) => {
  const route: Route = { method: "GET", answer: ({ url }) => json(200, "x".repeat(Number(url!.slice(1)))) };
  const handler = router({ routes: () => new Map([["/*", route]]), unreadBytes: 250_000 });
  const port = new HttpPort({ handler });
  t.after(() => port.close());
  const address = await port.listen({ host: "127.0.0.1", port: 0 });
  const statuses: number[] = [];
  for (const length of [100_000, 100_000, 100_000, 200_000]) {
    const response = await fetch(`http://127.0.0.1:${address.port}/${length}`);
    await response.text();
    statuses.push(response.status);
  }
  assert.deepEqual(statuses, [200, 200, 200, 503]);
});

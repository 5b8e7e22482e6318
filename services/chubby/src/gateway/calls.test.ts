import assert from "node:assert/strict";
import { test } from "node:test";

import { readCall } from "./calls.ts";

/** Returns the validation error for an `open` call with these rights, or "" if the call is valid. */
function faultOf(rights: readonly string[]): string {
  const call = readCall("open", { session: "s", handle: 1, path: "/x", rights }, []);
  return typeof call === "string" ? call : "";
}

test("a call with more entries in rights than there are rights is invalid", () => {
  const rights = ["read", "write", "change"];
  assert.equal(faultOf(rights), "");
  assert.match(faultOf([...rights, "read"]), /"rights"/);
});

test("the validation of a call stops at the first invalid field", () => {
  const rights = ["none"];
  const get = () => assert.fail("the next right was read");
  Object.defineProperty(rights, 1, { get, enumerable: true });
  assert.match(faultOf(rights), /"rights.0"/);
});

test("a KeepAlive with a missing, negative or unknown field is invalid", () => {
  const sent = { session: "s", epoch: 1, seen: 0 };
  const leftMs = Number.MAX_SAFE_INTEGER;
  assert.deepEqual(readCall("keepAlive", sent, []), { type: "keepAlive", ...sent, leftMs });
  assert.match(readCall("keepAlive", { ...sent, seen: -1 }, []) as string, /"seen"/);
  assert.match(readCall("keepAlive", { ...sent, sene: 1 }, []) as string, /"sene"/);
  assert.match(readCall("keepAlive", { epoch: 1, seen: 0 }, []) as string, /"session"/);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { formatIp, parseIp } from "./ip.ts";

test("an address may have any zone that an interface's name can produce", () => {
  for (const zone of ["eth0", "eth0.5", "br-0", "wg_0", "7"]) {
    assert.equal(parseIp(`fe80::1%${zone}`)?.toString(), "fe80::1");
  }
});

test("an embedded IPv4 address gives the last 32 bits, and changes no others", () => {
  const parsed = ["::1.2.3.4", "::ffff:1.2.3.4", "64:ff9b::1.2.3.4"].map((text) => parseIp(text)?.toString());
  assert.deepEqual(parsed, ["::102:304", "::ffff:102:304", "64:ff9b::102:304"]);
});

test("names and the historical notations of IPv4 are not addresses", () => {
  for (const text of ["", "localhost", "7", "10.1", "0x7f.0.0.1", "010.0.0.1", "10.0.0.1%eth0", "1::2::3"]) {
    assert.equal(parseIp(text), undefined, text);
  }
});

test("an IPv6 address is formatted as in a URL, and parsed to the same bytes", async () => {
  const groups = fc.array(fc.oneof(fc.constant(0), fc.nat(0xfffe)), { minLength: 8, maxLength: 8 });
  await fc.assert(
    fc.property(groups, (all) => {
      const bytes = all.flatMap((group) => [group >> 8, group & 0xff]);
      const text = formatIp(Uint8Array.from(bytes));
      assert.equal(`[${text}]`, new URL(`http://[${all.map((group) => group.toString(16)).join(":")}]`).hostname);
      assert.deepEqual(parseIp(text)?.toByteArray(), bytes);
    }),
  );
});

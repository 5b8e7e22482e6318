import assert from "node:assert/strict";
import { test } from "node:test";

import { isAllowed } from "./acl-check.ts";
import { Permission } from "./acl.ts";

test("a range contains the addresses of its own family that share its prefix", () => {
  for (const [range, address, expected] of [
    ["10.0.0.0/9", "10.127.0.1", true],
    ["10.0.0.0/9", "10.128.0.1", false],
    ["0.0.0.0/0", "10.0.0.1", true],
    ["0.0.0.0/0", "::1", false],
    ["::/0", "10.0.0.1", false],
    ["::/0", "", false],
    ["fd00:0:0:1::/64", "fd00::1:a:b:c:d", true],
    ["fd00:0:0:1::/64", "fd00::2:a:b:c:d", false],
    ["FE80::/10", "fe80::1%eth0.5", true],
  ] as const) {
    const acl = [{ permissions: Permission.read, scheme: "ip", id: range }];
    const connection = { identities: [{ scheme: "ip", id: address }] };
    assert.equal(isAllowed(acl, Permission.read, connection), expected, `${address} in ${range}`);
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { readAllowlist } from "./allowlist.ts";

const [a, b] = ["0x" + "Ab".repeat(20), "0x" + "12".repeat(20)];

test("a permissions file may have comments, several lines and a trailing comma", () => {
  const text = `# Senders\r\naccounts-allowlist = [\n  "${a}", # the bank\n  '${b}',\n]\n`;
  assert.deepEqual([...readAllowlist(text)], [a.toLowerCase(), b]);
  assert.equal(readAllowlist("accounts-allowlist=[]").size, 0);
});

test("a permissions file with another key or a wrong address is refused", () => {
  assert.throws(() => readAllowlist(`accounts-allowlist=["${a}"]\nnodes-allowlist=[]`), /no other key/);
  assert.throws(() => readAllowlist(""), /must contain accounts-allowlist/);
  assert.throws(() => readAllowlist('accounts-allowlist=["0x12"]'), /"0x12" is not an address/);
});

test("the error names the line that cannot be used", () => {
  const list = `# Senders\naccounts-allowlist = [\n  "${a}",\n`;
  assert.throws(() => readAllowlist(`${list}  "0x12",\n]`), /line 4: "0x12" is not an address/);
  assert.throws(() => readAllowlist(`${list}  "${b}"\n  "${a}"]`), /line 4: .* followed by a comma/);
  assert.throws(() => readAllowlist(`${list}]\n\nnodes-allowlist=[]`), /line 6: .*no other key/);
  assert.throws(() => readAllowlist(list), /line 4: the list does not end/);
});

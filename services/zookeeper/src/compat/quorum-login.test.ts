import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { readQuorumLogin } from "./quorum-login.ts";
import { Settings } from "./settings.ts";

const SERVER = `QuorumServer { DigestLoginModule required user_zk="secret"; };`;
const LEARNER = `QuorumLearner { DigestLoginModule required username="zk" password="secret"; };`;

function configure(t: TestContext, jaas: string, more: Record<string, string> = {}): Settings {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-jaas-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, "jaas.conf");
  writeFileSync(file, jaas);
  const base = { "quorum.auth.enableSasl": "true", "java.security.auth.login.config": file };
  return new Settings("zoo.cfg", new Map(Object.entries({ ...base, ...more })));
}

test("the logins of servers come from the configured sections, without comments", (t) => {
  const jaas = `/* In { M required user_old="x"; }; */ ${SERVER}
    In { M required // user_gone="x"
      user_a="}/*\\"" /* user_hidden="x" */; };
    Out { M required username=a password='}/*"'; };`;
  const settings = configure(t, jaas, {
    "quorum.auth.server.saslLoginContext": "In",
    "quorum.auth.learner.loginContext": "Out",
  });
  const { pskCallback, keyOf } = readQuorumLogin(settings)!;
  assert.deepEqual(pskCallback!(null), { identity: "a", psk: keyOf!("a") });
  for (const user of ["old", "gone", "hidden", "zk"]) assert.equal(keyOf!(user), undefined);
  assert.deepEqual(settings.unused, []);
});

test("a login that cannot be enforced is rejected", (t) => {
  const rejects = (message: RegExp, jaas: string, more?: Record<string, string>): void => {
    assert.throws(() => readQuorumLogin(configure(t, jaas, more)), message);
  };
  const both = SERVER + LEARNER;
  rejects(/QuorumLearner is missing/, SERVER);
  rejects(/QuorumServer is missing/, LEARNER);
  rejects(/needs user_NAME/, both.replace("user_zk", "zk"));
  rejects(/Kerberos is not supported/, both.replace("Digest", "com.sun.Krb5"));
  for (const empty of ['""', ""]) rejects(/with a password/, both.replace('"secret"', empty));
  rejects(/refers to a property/, both.replace("secret", `\${password}`));
  rejects(/serverRequireSasl=true needs/, both, {
    "quorum.auth.enableSasl": "false",
    "quorum.auth.serverRequireSasl": "true",
  });
});

test("a login that ZooKeeper would not require is reported", (t) => {
  const learner = { "quorum.auth.learnerRequireSasl": "true" };
  const notesOf = (keys: Record<string, string>): readonly string[] => {
    const settings = configure(t, SERVER + LEARNER, keys);
    readQuorumLogin(settings);
    return settings.notes;
  };
  const [warning] = notesOf(learner);
  assert.match(warning!, /rejected, also without quorum\.auth\.serverRequireSasl=true:/);
  const both = { ...learner, "quorum.auth.serverRequireSasl": "true" };
  assert.deepEqual(notesOf(both), []);
});

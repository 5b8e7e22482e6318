/**
 * Deploys `examples/editor` twenty times behind a load balancer, without disks, while two people type in real browsers
 * and a crowd types in other notes. Each deployment kills the old instance.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import type { TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import type { Page } from "playwright-core";

import type { Application } from "./applications.fixture.ts";
import { Crowd } from "./crowd.fixture.ts";
import { buildExample, launchBrowser, logIn, TEXT } from "./example-editor.fixture.ts";

const BALANCER_PORT = 3000;
const DEPLOYMENTS = 20;

export async function deployWhileTyping(t: TestContext, application: Application): Promise<void> {
  await buildExample(application);
  const { host } = application;
  let release = 0;
  // Like a real load balancer, this one sends new connections to the latest release, and leaves open ones alone.
  const balancer = net.createServer((client) => {
    const server = net.connect(BALANCER_PORT + release, host);
    client.on("error", () => {}).on("close", () => server.destroy());
    server.on("error", () => {}).on("close", () => client.end());
    client.pipe(server).pipe(client);
  });
  await once(balancer.listen(BALANCER_PORT, host), "listening");
  t.after(() => balancer.close());
  const deploy = async (beforeSwitch?: () => Promise<void>): Promise<void> => {
    const variables = { PORT: `${BALANCER_PORT + release + 1}` };
    await application.start(`release ${release + 1}`, [process.execPath, "server.ts"], variables);
    await beforeSwitch?.();
    release++;
  };
  const retire = async (old: number): Promise<void> =>
    assert.equal(await application.process(`release ${old}`).terminate(), 0);
  const browser = await launchBrowser(t);
  const open = (user: string): Promise<Page> => logIn(browser, `http://${host}:${BALANCER_PORT}/?note=rolling`, user);

  await deploy();
  const first = await open("ann");
  await deploy();
  const second = await open("bob");
  await Promise.all([first.click("#editor h1"), second.click("#editor p")]);
  await first.keyboard.press("End");
  const [ann, bob] = [new Typist(first, "abcdefghijklm"), new Typist(second, "NOPQRSTUVWXYZ")];
  t.after(() => Promise.allSettled([ann.stop(), bob.stop()]));
  /** Waits until each of them sees a letter that the other has not typed yet. */
  const seeEachOther = (): Promise<unknown> => Promise.all([ann.reaches(second), bob.reaches(first)]);

  const crowd = await Crowd.start(t, `${host}:${BALANCER_PORT}`);

  // Ann is at the old instance and Bob at the new one, so their letters travel through the table.
  await seeEachOther();
  await retire(1);
  await seeEachOther();
  for (let done = 0; done < DEPLOYMENTS; done++) {
    // This visitor's edit is acknowledged just before its instance is killed, and no browser can bring it back.
    await deploy(() => crowd.visit());
    await application.kill(`release ${release - 1}`);
  }
  await seeEachOther();
  await Promise.all([ann.stop(), bob.stop(), crowd.leave()]);
  const whole = `Untitled${ann.typed}|${bob.typed}`;
  const shows = (page: Page): Promise<boolean> =>
    until(`a page shows ${whole}`, async () => (assert.equal(await page.evaluate(TEXT), whole), true));
  await Promise.all([shows(first), shows(second)]);

  // Close both browsers, so that only the table can bring the letters to a further instance.
  await Promise.all([first.close(), second.close()]);
  await application.kill(`release ${release}`);
  await deploy();
  await shows(await open("guest"));
  await crowd.check();
  await retire(release);
  assert.ok(!fs.existsSync(path.join(application.directory, "data")));
}

/** A person who types the same letters over and over, until told to stop. */
class Typist {
  typed = "";
  private isTyping = true;
  private readonly typing: Promise<void>;

  constructor(page: Page, letters: string) {
    this.typing = this.type(page, letters);
  }

  /** Resolves when a page shows everything typed so far, and the next letter too. */
  async reaches(page: Page): Promise<void> {
    const units = this.typed.length + 1;
    await until(async () => {
      const text = await page.evaluate<string>(TEXT);
      return this.typed.length >= units && text.includes(this.typed.slice(0, units));
    });
  }

  stop(): Promise<void> {
    this.isTyping = false;
    return this.typing;
  }

  private async type(page: Page, letters: string): Promise<void> {
    while (this.isTyping) {
      const letter = letters.charAt(this.typed.length % letters.length);
      await page.keyboard.type(letter, { delay: 100 });
      this.typed += letter;
    }
  }
}

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { findJava } from './java.js';

const root = mkdtempSync(path.join(tmpdir(), 'triptych-java-'));
afterAll(() => rmSync(root, { recursive: true }));

/** Returns the home directory of a program that reports a version as Java does. */
function install(name: string, version: string): string {
  const home = path.join(root, name);
  mkdirSync(`${home}/bin`, { recursive: true });
  writeFileSync(`${home}/bin/java`, `#!/bin/sh\necho 'openjdk version "${version}"' >&2\n`, { mode: 0o755 });
  return home;
}

const [latest, beside, own] = [install('jvm/default', '25.0.3'), install('jvm/older', '17.0.15'), install('own', '17.0.2')];
const installed = [`${root}/jvm/*/bin/java`];

it('finds Java 17 beside a newer default', () => {
  expect(findJava({ JAVA_HOME: latest, PATH: `${root}/missing:${latest}/bin` }, installed)).toEqual({
    java: `${beside}/bin/java`,
  });
});

it('prefers JAVA_HOME, and then PATH', () => {
  expect(findJava({ JAVA_HOME: own, PATH: `${beside}/bin` }, installed)).toEqual({ java: `${own}/bin/java` });
  expect(findJava({ PATH: `${latest}/bin:${own}/bin` }, installed)).toEqual({ java: `${own}/bin/java` });
});

it('says what to install if there is only a newer Java', () => {
  expect(findJava({ PATH: `${latest}/bin` }, [])).toEqual({
    java: null,
    why: expect.stringContaining('openjdk-17-jre-headless'),
  });
});

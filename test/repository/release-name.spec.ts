import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { releaseIn } from '../../libs/platform/runtime/release.js';
import { releaseName } from '../../scripts/release-name.mjs';

const HASH = '5f1c09a4e8'.padEnd(64, '0');
let root: string;
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'triptych-release-'));
  mkdirSync(path.join(root, 'apps'));
  writeFileSync(path.join(root, 'apps/main.ts'), 'first');
});
afterEach(() => rmSync(root, { recursive: true }));

const git = (...words: string[]) =>
  execFileSync('git', ['-c', 'user.name=ann', '-c', 'user.email=ann@example.org', '-c', 'commit.gpgsign=false', ...words], {
    cwd: root,
    encoding: 'utf8',
  }).trim();
const commit = () => {
  git('add', '.');
  git('commit', '--quiet', '--message', 'a commit');
  return git('rev-parse', '--short=7', 'HEAD');
};
const named = (at = root) => releaseName({ root: at, version: '0.2.0', sources: ['apps', 'examples'], hash: HASH });

describe('a build is named', () => {
  it('after a hash of its sources if there is no git', () => expect(named()).toBe('0.2.0-dev-5f1c09a'));

  describe.skipIf(spawnSync('git', ['--version']).status !== 0)('in a git checkout', () => {
    beforeEach(() => void git('init', '--quiet'));

    it('after the commit while the sources are as committed, whatever else has changed', () => {
      expect(named()).toBe('0.2.0-dev-5f1c09a');
      const first = commit();
      writeFileSync(path.join(root, 'notes.txt'), 'not a source');
      expect(named()).toBe(`0.2.0-${first}`);
      writeFileSync(path.join(root, 'apps/new.ts'), 'not committed');
      expect(named()).toBe('0.2.0-dev-5f1c09a');
      expect(`0.2.0-${commit()}`).toBe(named());
      expect(named()).not.toBe(`0.2.0-${first}`);
    });

    it('after the hash if the checkout only lies in that of another project', () => {
      writeFileSync(path.join(root, '.gitignore'), 'vendored');
      commit();
      const inner = path.join(root, 'vendored');
      mkdirSync(path.join(inner, 'apps'), { recursive: true });
      expect(named(inner)).toBe('0.2.0-dev-5f1c09a');
    });
  });
});

describe('the release of a build', () => {
  const written = (text: string) => {
    writeFileSync(path.join(root, 'build.json'), text);
    return releaseIn(root);
  };
  it('is read from its build.json', () =>
    expect(written('{"release":"0.2.0-rc.1+x-32770e2","builtAt":""}')).toBe('0.2.0-rc.1+x-32770e2'));
  it('is unknown without one', () => expect(releaseIn(root)).toBeNull());
  it.each(['', '{}', 'null', '{"release":3}', '{"release":"../x"}', '{"release":""}'])('is unknown if it says %j', (text) =>
    expect(written(text)).toBeNull(),
  );
});

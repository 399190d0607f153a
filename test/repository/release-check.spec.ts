import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { ReleaseCheck } from '../../scripts/release-check.mjs';
import { isInputOf, selects } from '../../scripts/release-inputs.mjs';
import { judgeSoak, releaseParts } from '../../scripts/release-parts.mjs';
import { ROTATING_FILES } from '../support/rotation.js';
import { filesBelow } from './source-tree.js';

const MUTANTS = 'test/simulation/mutants/mutants.long-spec.ts';

const stagesOf = (commit: string) =>
  Object.values(releaseParts(commit)).flatMap(({ lanes }) => lanes.flatMap(({ stages }) => stages));

describe('the parts of the release check', () => {
  const files = ['apps', 'libs', 'test', 'bench']
    .flatMap((folder) => filesBelow(folder))
    .filter((file) => /\.(\w+-)?spec\.ts$/.test(file));
  const selections = stagesOf('0123abcd').flatMap(({ selection }) => selection ?? []);
  /** Returns the variables of each run of a file. */
  const runsOf = (file: string): Record<string, string>[] =>
    selections.filter((selection) => selects(selection, file)).map(({ variables = {} }) => variables);

  it('run every spec file', () => {
    expect(files.length).toBeGreaterThan(800);
    expect(files.filter((file) => runsOf(file).length === 0)).toEqual([]);
  });

  it('run a file again only with other mutants, or with other cases of its properties', () => {
    const plainRunsOf = (file: string) => runsOf(file).filter((variables) => !('TRIPTYCH_PROPERTY_FACTOR' in variables));
    expect(files.filter((file) => plainRunsOf(file).length > 1)).toEqual([MUTANTS]);
  });

  it('rotate only the mutants, and through every group', () => {
    expect(files.filter((file) => runsOf(file).some((variables) => 'TRIPTYCH_ROTATE' in variables))).toEqual([MUTANTS]);
    expect(runsOf(MUTANTS)).toEqual(ROTATING_FILES.map((_, group) => ({ TRIPTYCH_ROTATE: '1', TRIPTYCH_GROUP: `${group}` })));
  });

  it('simulate other seeds on another commit', () => {
    const seeds = ['00000000', '00000001'].map((commit) => stagesOf(commit).find(({ name }) => name.includes('seeds'))!.name);
    expect(seeds).toEqual(['5000 seeds from 100000001', '5000 seeds from 100005001']);
  });
});

describe('a change', () => {
  const parts = releaseParts('0123abcd');
  const repeatedFor = (file: string) => Object.keys(parts).filter((name) => isInputOf(name, parts[name]!, file));

  it.each(['libs/store/src/index.ts', 'package-lock.json', 'scripts/release-parts.mjs', 'test/support/rotation.ts', 'new/file'])(
    'to %s repeats every part',
    (file) => expect(repeatedFor(file)).toEqual(Object.keys(parts)),
  );

  it.each([
    ['docs/reference/benchmarks.md', ['short', 'applications', 'tools', 'claims']],
    ['test/system/deploy/kubelets.release-spec.ts', ['short', 'kubelets']],
  ])('to %s repeats only %j', (file, expected) => expect(repeatedFor(file)).toEqual(expected));

  it.each(['libs/circuit/src/limiter/admission-queue.spec.ts', 'test/simulation/mutants/seeds.ts'])(
    'to %s repeats every part but the soak',
    (file) => expect(['soak', ...repeatedFor(file)]).toEqual(Object.keys(parts)),
  );

  it('to a guide repeats the tests that follow it, but not the soak', () => {
    expect(repeatedFor('docs/operate/upgrade.md')).toContain('upgrades');
    expect(repeatedFor('docs/operate/upgrade.md')).not.toContain('soak');
  });
});

it('the soak fails for a goal that it missed or did not measure', () => {
  const goals = [0, 1, null].map((value) => ({ what: 'lost', value, atMost: 0 }));
  expect(judgeSoak({ goals })).toMatchObject({ passed: 1, failed: 2 });
});

describe('a part of the release check', () => {
  let commit: string;
  let directory: string;
  const check = () =>
    new ReleaseCheck(['one', 'two'], path.join(directory, 'results'), {
      commit: () => commit.slice(0, 4),
      matches: (_, tested) => [tested, `cccc, like ${tested}`].includes(commit),
    });
  beforeEach(async () => {
    [commit, directory] = ['aaaa', mkdtempSync(path.join(tmpdir(), 'release-check-'))];
    await check().run('one', async () => true);
    return () => rmSync(directory, { recursive: true });
  });

  it('remains until it has passed', async () => {
    expect(check().remaining()).toEqual(['two']);
    expect(check().table()).toMatch(/one +\| aaaa +\| passed +\| [\d.]+ min .*\n\| two .* not run/);
    await check().run('two', async () => true);
    expect(check().remaining()).toEqual([]);
  });

  it('remains if its repetition fails', async () => {
    await check().run('one', async () => false);
    expect(check().remaining()).toContain('one');
  });

  it('remains if its repetition never ends', () => {
    void check().run('one', () => new Promise(() => {}));
    expect(check().remaining()).toContain('one');
  });

  it('stays passed on a commit with the same inputs', () => {
    commit = 'cccc, like aaaa';
    expect(check().table()).toMatch(/aaaa +\| passed/);
  });

  it('remains on a commit with other inputs', () => {
    commit = 'bbbb';
    expect(check().remaining()).toContain('one');
    expect(check().table()).toMatch(/aaaa +\| not run \(earlier: passed\)/);
  });

  it.each([
    ['aaaa-dirty', 'aaaa-dirty'],
    ['aaaa-dirty', 'aaaa'],
    ['aaaa', 'aaaa-dirty'],
    ['aaaa', 'bbbb'],
  ])('remains if it began on %s and ended on %s', async (before, after) => {
    commit = before;
    await check().run('two', async () => Boolean((commit = after)));
    for (commit of [before, after]) expect(check().remaining()).toContain('two');
  });
});

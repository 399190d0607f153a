import { existsSync, mkdirSync, mkdtempSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { withLock } from '../../scripts/with-lock.mjs';
import { requireSupportedNode, requireSystemLibrary, SetupError } from '../../scripts/setup-error.mjs';
import { isInstalled } from '../../scripts/setup.mjs';
import { failuresOf, tally } from '../../scripts/test-stages.mjs';
import { readSource } from './source-tree.js';

describe('the setup requires', () => {
  it('Node 20 or newer', () => {
    for (const version of ['20.0.0', '20.20.2', '26.10.0']) expect(() => requireSupportedNode(version)).not.toThrow();
    expect(() => requireSupportedNode('18.20.4')).toThrow(
      new SetupError('This needs Node 20 or newer, and this is Node 18.20.4.'),
    );
  });

  it('libatomic, which the pinned Node needs and slim images lack, and names it if it is missing', () => {
    expect(() => requireSystemLibrary('npm error something else')).not.toThrow();
    expect(() =>
      requireSystemLibrary('node: error while loading shared libraries: libatomic.so.1: cannot open shared object file'),
    ).toThrow(/apt-get install libatomic1/);
  });

  it('every package in its locked version, except that optional ones may be absent', () => {
    const lock = {
      packages: {
        '': { version: '0.1.0' },
        'node_modules/rxjs': { version: '7.8.2' },
        'node_modules/binding-win32': { version: '1.0.0', optional: true },
      },
    };
    const installed = (packages: object) => isInstalled(lock, { packages });
    expect(installed({ 'node_modules/rxjs': { version: '7.8.2' } })).toBe(true);
    expect(installed({ 'node_modules/rxjs': { version: '7.8.1' } })).toBe(false);
    expect(installed({})).toBe(false);
    expect(isInstalled(lock, null)).toBe(false);
    const withOther = { 'node_modules/rxjs': { version: '7.8.2' }, 'node_modules/binding-win32': { version: '1.0.1' } };
    expect(installed(withOther)).toBe(false);
  });
});

describe('package.json', () => {
  interface Manifest {
    readonly scripts: Record<string, string>;
    readonly dependencies: Record<string, string>;
    readonly devDependencies: Record<string, string>;
    readonly peerDependencies: Record<string, string>;
    readonly peerDependenciesMeta: Record<string, { readonly optional: boolean }>;
    readonly allowScripts: Record<string, boolean>;
  }
  interface Lock {
    readonly packages: Record<string, { readonly version?: string; readonly hasInstallScript?: boolean }>;
  }
  const manifest = JSON.parse(readSource('package.json').text) as Manifest;
  const { packages } = JSON.parse(readSource('package-lock.json').text) as Lock;

  it('has at most 15 scripts, and only `start` repeats a command of `triptych`', () => {
    const scripts = Object.entries(manifest.scripts);
    expect(scripts.length).toBeLessThanOrEqual(15);
    expect(scripts.filter(([, command]) => command.includes('triptych.mjs')).map(([name]) => name)).toEqual(['start']);
  });

  it('has users install only what the built programs and libraries import; everything in the bundles is a development dependency', () => {
    expect(Object.keys(manifest.dependencies)).toEqual(['@fastify/static', 'jiti', 'lmdb', 'msgpackr', 'pino', 'zod']);
    expect(Object.keys(manifest.peerDependencies).filter((name) => !manifest.peerDependenciesMeta[name]?.optional)).toEqual([
      'rxjs',
    ]);
  });

  it('allows or forbids the install script of every package that has one', () => {
    const scripted = Object.entries(packages).filter(([, { hasInstallScript }]) => hasInstallScript);
    const names = scripted.map(([at]) => at.slice(at.lastIndexOf('node_modules/') + 'node_modules/'.length));
    expect(names.sort()).toEqual(Object.keys(manifest.allowScripts).sort());
  });
});

describe('the summary of npm test', () => {
  const report = (numPassedTests: number, numFailedTests: number, ...files: object[]) => ({
    numPassedTests,
    numFailedTests,
    testResults: files,
  });
  const failed = { status: 'failed', assertionResults: [{ status: 'failed' }] };
  const broken = { status: 'failed', assertionResults: [] };

  it('counts tests', () => {
    expect(tally(report(3, 0), 0)).toEqual({ passed: 3, failed: 0 });
    expect(tally(report(3, 1, failed), 1)).toEqual({ passed: 3, failed: 1 });
  });

  it('also counts a file that could not be loaded, and a run that failed without a failed test', () => {
    expect(tally(report(3, 0, broken), 1)).toEqual({ passed: 3, failed: 1 });
    expect(tally(report(3, 1, failed, broken), 1)).toEqual({ passed: 3, failed: 2 });
    expect(tally(report(3, 0), 1)).toEqual({ passed: 3, failed: 1 });
    expect(tally(null, 1)).toEqual({ passed: 0, failed: 1 });
  });

  it('has one line for each failure, with its reason', () => {
    const name = path.resolve('libs/x.spec.ts');
    const tests = [
      { status: 'passed', fullName: 'a' },
      {
        status: 'failed',
        fullName: ' b is 1 ',
        failureMessages: ['\u001b[31mAssertionError: 2\u001b[0m\nits output\n    at x.ts:1'],
      },
    ];
    expect(failuresOf(report(1, 1, { name, status: 'failed', message: '', assertionResults: tests }))).toEqual([
      'libs/x.spec.ts: b is 1: AssertionError: 2 | its output',
    ]);
    expect(failuresOf(report(0, 0, { name, status: 'failed', message: 'no such module\nat y', assertionResults: [] }))).toEqual([
      'libs/x.spec.ts: no such module',
    ]);
    expect(failuresOf(report(1, 0, { name, status: 'passed', assertionResults: [] }))).toEqual([]);
    expect(failuresOf(null)).toEqual([]);
  });
});

describe('two commands that start at the same time', () => {
  let directory: string;
  beforeEach(() => (directory = mkdtempSync(path.join(tmpdir(), 'triptych-alone-'))));
  afterEach(() => rmSync(directory, { recursive: true }));

  it('install and build one after the other, and the second prints that it is waiting', async () => {
    const lock = path.join(directory, 'lock');
    const [done, said]: [string[], string[]] = [[], []];
    const first = Promise.withResolvers<void>();
    const both = ['first', 'second'].map((name) =>
      withLock(
        lock,
        async () => {
          done.push(`${name} begins`);
          if (name === 'first') await first.promise;
          done.push(`${name} ends`);
        },
        (line: string) => void said.push(line),
      ),
    );
    first.resolve();
    await Promise.all(both);
    expect(done).toEqual(['first begins', 'first ends', 'second begins', 'second ends']);
    expect(said).toEqual([`Waiting for another command that is installing or building (${lock}) ...`]);
    expect(existsSync(lock)).toBe(false);
  });

  it('do not wait for a third that was killed', async () => {
    const lock = path.join(directory, 'lock');
    mkdirSync(lock);
    const before = new Date(Date.now() - 60_000);
    utimesSync(lock, before, before);
    expect(
      await withLock(
        lock,
        async () => 'done',
        () => {},
      ),
    ).toBe('done');
  });
});

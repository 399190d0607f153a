import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isInstalled } from '../../scripts/setup.mjs';
import { ROOT } from './source-tree.js';

/** A project with the real scripts and configuration, but a tiny command line and no other program. */
const project = mkdtempSync(path.join(tmpdir(), 'triptych-commands-'));
const inProject = (...parts: string[]) => path.join(project, ...parts);
const program = inProject('apps/cli/src/main.ts');
const bundle = inProject('dist/apps/cli/main.js');
const { version } = process;

const PROGRAM = `
if (process.argv.includes('--wait')) {
  setInterval(() => {}, 1000);
  process.on('SIGTERM', () => process.exit(7));
} else process.exitCode = Number(process.argv[3]) || 0;
console.log(JSON.stringify({ arguments: process.argv.slice(2), version: process.version }));
`;

interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly output: string;
}

/** Runs an npm command to its end. Calls `whenStarted` once the program has printed its first line. */
function npm(
  commandArguments: string[],
  { whenStarted, environment }: { whenStarted?: (npmPid: number) => void; environment?: object } = {},
): Promise<Ended> {
  const child = spawn('npm', commandArguments, { cwd: project, env: { ...process.env, ...environment } });
  let output = '';
  let waiting = whenStarted;
  const hear = (chunk: Buffer) => {
    output += chunk.toString();
    if (waiting === undefined || !output.includes('"arguments"')) return;
    waiting(child.pid!);
    waiting = undefined;
  };
  child.stdout.on('data', hear);
  child.stderr.on('data', hear);
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code, signal) => resolve({ code, signal, output }));
  });
}

/** The line that the program printed. */
const printedBy = ({ output }: Ended) => JSON.parse(/^\{"arguments".*$/m.exec(output)?.[0] ?? 'null') as unknown;

beforeAll(() => {
  // The project links to our node_modules. An `npm ci` there would empty them, so there must be nothing to install.
  const [lock, installed] = ['package-lock.json', 'node_modules/.package-lock.json'].map(
    (file) => JSON.parse(readFileSync(path.join(ROOT, file), 'utf8')) as object,
  );
  assert(isInstalled(lock, installed), 'node_modules differs from package-lock.json: run npm ci');
  for (const entry of ['scripts', 'package.json', 'package-lock.json', 'tsconfig.json', 'rspack.config.mjs']) {
    cpSync(path.join(ROOT, entry), inProject(entry), { recursive: true });
  }
  symlinkSync(path.join(ROOT, 'node_modules'), inProject('node_modules'));
  mkdirSync(path.dirname(program), { recursive: true });
  writeFileSync(program, PROGRAM);
  const programs = { cluster: { 'cli/main': 'apps/cli/src/main.ts' }, tools: { 'drill/tool': 'apps/cli/src/main.ts' } };
  writeFileSync(inProject('scripts/programs.mjs'), `export const LAZY_IMPORTS = {}, PROGRAMS = ${JSON.stringify(programs)};`);
});
afterAll(() => rmSync(project, { recursive: true }));

describe('npm start', () => {
  it('builds, runs the program under the pinned Node with its arguments, and returns its exit code', async () => {
    const ended = await npm(['start', '--', '3', '--zones', '2']);
    expect(printedBy(ended)).toEqual({ arguments: ['start', '3', '--zones', '2'], version });
    expect(ended.code).toBe(3);
    expect(ended.output).toContain('Building ...');
  });

  it('builds only what it runs, and another command adds what it needs', async () => {
    const [tool, builtMs] = [inProject('dist/apps/drill/tool.js'), statSync(bundle).mtimeMs];
    expect(existsSync(tool)).toBe(false);
    await npm(['exec', '--', 'node', 'scripts/triptych.mjs', 'drill']);
    expect([existsSync(tool), statSync(bundle).mtimeMs]).toEqual([true, builtMs]);
    writeFileSync(program, `${PROGRAM}// changed`);
    await npm(['start']);
    expect(existsSync(tool), 'a running drill keeps its programs').toBe(true);
    writeFileSync(program, PROGRAM);
    await npm(['start']);
  });

  it('builds again only if the content of a source has changed, not just its date', async () => {
    const builtMs = statSync(bundle).mtimeMs;
    writeFileSync(program, PROGRAM);
    expect((await npm(['start'])).output).not.toContain('Building');
    expect(statSync(bundle).mtimeMs).toBe(builtMs);
    writeFileSync(program, `${PROGRAM}\nconsole.log('changed');`);
    expect((await npm(['start'])).output).toMatch(/Building[^]*changed/);
  });

  it('keeps the last good build if a new one fails, and prints one line', async () => {
    const good = readFileSync(bundle, 'utf8');
    writeFileSync(program, "import './not-there.js';");
    const ended = await npm(['start']);
    writeFileSync(program, PROGRAM);
    expect(ended.code).toBe(1);
    expect(ended.output).toMatch(/not-there[^]*^triptych: the build failed/m);
    expect(readFileSync(bundle, 'utf8')).toBe(good);
  });

  it('forwards a signal, and waits for the program to stop', async () => {
    const ended = await npm(['start', '--', '--wait'], { whenStarted: (npmPid) => process.kill(npmPid, 'SIGTERM') });
    expect(ended.code).toBe(7);
  });

  it('leaves no process behind when npm itself is killed', async () => {
    // The output closes only when the last process that has it open ends.
    const ended = await npm(['start', '--', '--wait'], { whenStarted: (npmPid) => process.kill(npmPid, 'SIGKILL') });
    expect(ended.signal).toBe('SIGKILL');
  });

  it('prints one line if the registry cannot be reached', async () => {
    rmSync(inProject('node_modules'));
    const environment = {
      npm_config_registry: 'http://127.0.0.1:9',
      npm_config_fetch_retries: '0',
      npm_config_cache: inProject('empty-cache'),
    };
    const ended = await npm(['start'], { environment });
    symlinkSync(path.join(ROOT, 'node_modules'), inProject('node_modules'));
    expect(ended.code).toBe(1);
    expect(ended.output).toMatch(/^triptych: The packages could not be fetched: npm cannot reach its registry \(ECONNREFUSED\)/m);
    expect(existsSync(inProject('node_modules', '.bin', 'node'))).toBe(true);
  });
});

describe('the launcher', () => {
  it('builds only for an upgrade to the newest build, since other commands must respond at once', async () => {
    const isBuilding = async (...words: string[]) =>
      (await npm(['exec', '--', 'node', 'scripts/triptych.mjs', ...words])).output.includes('Building ...');
    rmSync(inProject('dist'), { recursive: true, force: true });
    expect(await isBuilding('status')).toBe(true);
    writeFileSync(program, `console.log('another command');`);
    expect(await isBuilding('process', 'kill', 'upgrade')).toBe(false);
    expect(await isBuilding('upgrade', '--rollback')).toBe(false);
    expect(await isBuilding('upgrade', '--data', 'elsewhere', 'zone-a')).toBe(true);
  });
});

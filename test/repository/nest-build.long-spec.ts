/** Runs the Nest CLI in a copy of the repository. Each test continues with the files of the previous one. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { freePortBlock } from '../../libs/local-cluster/src/plan/free-ports.js';
import { requireCurrentBuild } from '../support/current-build.js';
import { ROOT } from './source-tree.js';

const NEST = 'node_modules/@nestjs/cli/bin/nest.js';
const FOLDERS = ['apps', 'libs', 'data', 'examples', 'scripts', 'test/support'];
const FILES = ['package.json', 'tsconfig.json', 'rspack.config.mjs', 'nest-cli.json', 'vitest.config.ts'];
const WAIT = { timeout: 120_000, interval: 100 };

const copy = mkdtempSync(path.join(tmpdir(), 'triptych-nest-build-'));
const inCopy = (file: string): string => path.join(copy, file);
const read = (file: string): string => readFileSync(inCopy(file), 'utf8');

/** Runs a script in the copy, and returns its output. Fails with the output unless the script exits with 0. */
const run = (...args: string[]): Promise<string> =>
  promisify(execFile)(process.execPath, args, { cwd: copy, env: { PATH: process.env['PATH'], NO_COLOR: '1' } }).then(
    ({ stdout }) => stdout,
    (error: Error & { stdout: string }) => Promise.reject(new Error(`${error.message}${error.stdout}`)),
  );

function edit(file: string, text: string, replacement: string): void {
  expect(read(file)).toContain(text);
  writeFileSync(inCopy(file), read(file).replace(text, replacement));
}

/** Runs `nest start --watch`. Only the ports are configured, because the default ports may be in use. */
function watch(app: string, ports: Record<string, number>) {
  const variables = Object.entries(ports).map(([name, port]) => [`TRIPTYCH_PORT_${name}`, String(port)] as const);
  const env = { PATH: process.env['PATH'], ...Object.fromEntries(variables) };
  const child = spawn(process.execPath, [NEST, 'start', app, '--watch'], { cwd: copy, env });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += String(chunk)));
  const closed = once(child, 'close');
  const stop = (): Promise<unknown> => (child.kill(), closed);
  onTestFinished(async () => {
    await stop();
  });
  return { stop, output: () => output };
}

beforeAll(async () => {
  await requireCurrentBuild('cluster');
  for (const entry of [...FOLDERS, ...FILES]) cpSync(path.join(ROOT, entry), inCopy(entry), { recursive: true });
  symlinkSync(path.join(ROOT, 'node_modules'), inCopy('node_modules'));
  // With these files, `nest start` does not need a full build first.
  for (const entry of ['dist/stamp.json', 'dist/apps/gateway/docs'])
    cpSync(path.join(ROOT, entry), inCopy(entry), { recursive: true });
});
afterAll(() => rmSync(copy, { recursive: true }));

it('`nest build` builds the same files as `npm run build` for every project of nest-cli.json', async () => {
  await run(NEST, 'build', '--all');

  for (const app of ['gateway', 'favorites-service']) {
    const file = path.join('dist/apps', app, 'main.js');
    // Comments contain the paths of packages, which differ in a copy. The files have 5 MB, so a failure must not print them.
    const made = read(file).replaceAll(`${path.relative(realpathSync(copy), realpathSync(ROOT))}/`, './');
    expect(made === readFileSync(path.join(ROOT, file), 'utf8'), file).toBe(true);
    expect(/node_modules\/rxjs\/dist\/(?!esm\/)/.exec(made)?.[0], 'rxjs as classes, and once').toBeUndefined();
  }
  expect(JSON.parse(read('dist/stamp.json')), 'the next `npm start` rebuilds').toMatchObject({ hash: null });
});

it('`nest generate` registers what it writes, and the files pass the type check and their tests', async () => {
  const generate = (words: string): Promise<string> => run(NEST, 'generate', ...words.split(' '));
  // A missing package would make Nest run `npm install` in the node_modules that this copy shares with the repository.
  expect(read('package.json')).toContain('"@nestjs/mapped-types"');
  // For a library, Nest also installs this plugin. Our bundler does not use it, and it would bring all of webpack.
  edit('package.json', '"devDependencies": {', '"devDependencies": { "fork-ts-checker-webpack-plugin": "^9.1.0",');
  const inApp = async (app: string, transport: string): Promise<void> => {
    for (const schematic of ['module', 'controller', 'service']) await generate(`${schematic} notes --project ${app}`);
    await generate(`resource tags --project ${app} --type ${transport} --crud true`);
    expect(read(`apps/${app}/src/notes/notes.module.ts`)).toMatch(
      /controllers: \[NotesController\],\s+providers: \[NotesService\]/,
    );
  };
  await Promise.all([inApp('gateway', 'rest'), inApp('favorites-service', 'microservice')]);
  await generate('library shelf');
  const roots = ['apps/gateway/src/app.module.ts', 'apps/favorites-service/src/store-node.module.ts'];
  for (const root of roots) expect(read(root)).toMatch(/imports: \[[^\]]*NotesModule,\s+TagsModule/);
  edit(roots[0]!, 'imports: [', 'imports: [ShelfModule, ');
  edit(roots[0]!, 'import {', "import { ShelfModule } from '@app/shelf';\nimport {");

  const folders = ['libs/shelf', ...roots.flatMap((root) => ['notes', 'tags'].map((name) => path.join(root, '..', name)))];
  const compilerOptions = { incremental: false, tsBuildInfoFile: null };
  writeFileSync(
    inCopy('generated.json'),
    JSON.stringify({ extends: './tsconfig.json', compilerOptions, include: [...roots, ...folders] }),
  );
  const [, tested] = await Promise.all([
    run('node_modules/typescript-7/bin/tsc', '--project', 'generated.json'),
    run('node_modules/vitest/vitest.mjs', 'run', '--maxWorkers=1', ...folders.map((folder) => `${folder}/`)),
  ]);
  expect(tested).toMatch(/Tests +9 passed \(9\)/);
});

it('`nest start --watch` runs both applications as a cluster, and restarts each after a save', async () => {
  const first = await freePortBlock('127.0.0.1', 4);
  const store = watch('favorites-service', { WIRE: first, ADMIN: first + 1 });
  const gateway = watch('gateway', { WIRE: first, HTTP: first + 2, ADMIN: first + 3 });
  const expectResponse = (method: string, url: string, text: string): Promise<void> =>
    vi.waitFor(async () => {
      expect(gateway.output()).toContain('"msg":"listening"');
      const response = await fetch(`http://127.0.0.1:${first + 2}${url}`, { method });
      expect(await response.text(), store.output()).toContain(text);
    }, WAIT);
  await expectResponse('PUT', '/v1/users/ann/favorites/heat-1995', '"addedAt"');
  await expectResponse('GET', '/tags', 'This action returns all tags');

  edit('apps/gateway/src/tags/tags.service.ts', 'returns all tags', 'was edited');
  edit('apps/favorites-service/src/notes/notes.service.ts', '{}', "{ onModuleInit() { console.log('was edited'); } }");
  await expectResponse('GET', '/tags', 'This action was edited');
  await vi.waitFor(() => expect(store.output()).toMatch(/was edited[^]*"msg":"listening"/), WAIT);
  expect(store.output()).toContain('"cleanStop":true');
  await expectResponse('GET', '/v1/users/ann/favorites', '"filmId":"heat-1995"');

  for (const { stop, output } of [gateway, store]) {
    await stop();
    expect(output()).toMatch(/"msg":"stopped"}\n$/);
  }
});

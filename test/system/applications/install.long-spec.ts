/** A stranger installs the package: `npm install`, `npx triptych start`, and a program with the device client. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ClusterRecord } from '../../../libs/cluster/cluster-admin/cluster-file.js';
import { compileAsUser, installFromGit, installPackage, type InstalledPackage } from '../../support/installed-package.js';
import { freePortBlock } from '../../../libs/local-cluster/src/plan/free-ports.js';
import { eventually } from '../../support/local-cluster.js';
import { patientFetch } from '../../support/patient-requests.js';

/** The test limits the number of packages instead of the install time, which also depends on the speed of the registry. */
const PACKAGES_MAX = 70;
const START_MS = 90_000;
const NAME = '@triptych-queue/triptych';
const WITHOUT_NEST = ['client', 'client/offline', 'store', 'circuit', 'cache', 'services', 'gateway', 'gateway/testing'].map(
  (name) => `${NAME}/${name}`,
);

const EXAMPLES = {
  Store: ['docs/extend/libraries.md', 'Store'],
  Services: ['docs/extend/libraries.md', 'Services'],
  Circuit: ['docs/extend/circuits.md', 'Protecting a call'],
} as const;

/** Returns the complete program that the manual shows for a library. */
function exampleOf(library: keyof typeof EXAMPLES): string {
  const [page, heading] = EXAMPLES[library];
  return new RegExp(`^## ${heading}\\n[^]*?\`\`\`ts\\n([^]*?)\`\`\``, 'm').exec(readFileSync(page, 'utf8'))![1]!;
}

let installed: InstalledPackage;
beforeAll(async () => void (installed = await installPackage()));
afterAll(() => installed?.remove());

it('installs few packages, without telemetry or Nest, and leaves the Node of the project alone', async () => {
  const packages = path.join(installed.project, 'node_modules');
  const lock = JSON.parse(readFileSync(path.join(packages, '.package-lock.json'), 'utf8')) as { packages: object };
  expect(Object.keys(lock.packages).length).toBeLessThanOrEqual(PACKAGES_MAX);
  expect(readdirSync(path.join(packages, '.bin'))).toContain('triptych');
  expect(
    ['.bin/node', 'node', '@scarf', '@nestjs', 'reflect-metadata'].filter((name) => existsSync(path.join(packages, name))),
  ).toEqual([]);
  const files = readdirSync(path.join(packages, NAME));
  expect(files.sort()).toEqual([
    'CHANGELOG.md',
    'LICENSE',
    'README.md',
    'apps',
    'data',
    'deploy',
    'dist',
    'docs',
    'examples',
    'monitoring',
    'package.json',
    'scripts',
  ]);
  expect(readFileSync(path.join(packages, NAME, 'data/NOTICE.md'), 'utf8')).toContain('vega-datasets');
  const help = await installed.run('npx', 'triptych', '--help');
  for (const command of ['start', 'status', 'drill']) expect(help).toMatch(new RegExp(`^  ${command} `, 'm'));
});

it('fetches the Node of its programs with the first command, and only then', async () => {
  const [first, second] = [
    await installed.run('npx', 'triptych', 'start', '--help'),
    await installed.run('npx', 'triptych', 'start', '--help'),
  ];
  expect(first).toMatch(/^Fetching Node \d/m);
  expect(second).toMatch(/^Usage: triptych start/);
});

it.each([
  ['Store', 'milk: two litres\n'],
  ['Circuit', 'films: closed > open\n'],
] as const)('has the library %s: its example in the manual compiles and runs', async (library, printed) => {
  installed.write(`${library}.ts`, exampleOf(library));
  await installed.compile(`${library}.ts`);
  expect(await installed.run(process.execPath, `${library}.js`)).toBe(printed);
});

it.each(['require', 'import'])('names Node 26 if an older Node loads a server library with %s', async (load) => {
  const older = "Object.defineProperty(process.versions, 'node', { value: '25.9.0' })";
  const run = (library: string) => installed.run(process.execPath, '-e', `${older}; ${load}('${NAME}/${library}')`);
  for (const library of ['circuit', 'gateway/testing'])
    await expect(run(library)).rejects.toThrow('Triptych needs Node 26 or newer, and this is Node 25.9.0.');
  expect(await run('client')).toBe('');
});

it('has libraries that need no Nest, with the same objects in CommonJS and ESM', async () => {
  installed.write(
    'both.js',
    `import assert from 'node:assert';
    import { createRequire } from 'node:module';
    for (const name of ${JSON.stringify(WITHOUT_NEST)}) {
      const [imported, required] = [await import(name), createRequire(import.meta.url)(name)];
      assert.deepEqual(Object.keys(imported).sort(), Object.keys(required).sort());
      if (!name.includes('/client')) for (const key in required) assert.strictEqual(imported[key], required[key]);
    }`,
  );
  expect(await installed.run('node', 'both.js')).toBe('');
});

it.each([
  ['node10', 'commonjs', 'ts'],
  ['nodenext', 'nodenext', 'cts'],
  ['bundler', 'preserve', 'ts'],
])('has types for those libraries under moduleResolution %s', async (resolution, module, extension) => {
  const file = `${resolution}.${extension}`;
  installed.write(file, WITHOUT_NEST.map((name, index) => `export * as library${index} from '${name}';\n`).join(''));
  expect(await compileAsUser(installed, '--noEmit', '--module', module, '--moduleResolution', resolution, file)).toBe('');
});

// This builds the whole project again, which takes minutes.
it.runIf(process.env['TRIPTYCH_RELEASE_TESTS'] === '1')('installs the same from a git URL', async () => {
  const fromGit = await installFromGit();
  try {
    const files = (from: InstalledPackage) =>
      readdirSync(path.join(from.project, 'node_modules', NAME), { recursive: true, encoding: 'utf8' }).toSorted((a, b) =>
        a < b ? -1 : 1,
      );
    expect(files(fromGit)).toEqual(files(installed));
    expect(await fromGit.run('npx', 'triptych', '--help')).toContain('triptych COMMAND');
  } finally {
    fromGit.remove();
  }
});

it('runs a cluster that a program uses through two zones, with a service and an endpoint of its operator', async () => {
  const port = await freePortBlock('127.0.0.1', 1);
  await installed.run('npx', 'triptych', 'new', 'endpoint', 'top-films');
  await installed.compile('endpoints/top-films.mts');
  expect(await installed.run('npx', 'triptych', 'node', '--test', 'endpoints/top-films.test.mts')).toMatch(/^. pass 1$/m);
  installed.write('endpoints/next-film.ts', /```ts\n([^]*?)```/.exec(readFileSync('docs/extend/endpoints.md', 'utf8'))![1]!);
  await installed.compile('endpoints/next-film.ts');
  const cluster = installed.start(
    { TRIPTYCH_SERVICES: `rows=127.0.0.1:${port}`, TRIPTYCH_ENDPOINTS: 'endpoints' },
    'npx',
    'triptych',
    'start',
    '--port',
    '0',
    '--zones',
    '2',
    '--nodes-per-zone',
    '1',
  );
  const ended = once(cluster, 'close');
  let service: ChildProcess | null = null;
  let output = '';
  cluster.stdout!.on('data', (chunk: Buffer) => (output += String(chunk)));
  try {
    installed.write('service.ts', exampleOf('Services').replace('4100', String(port)));
    await installed.compile('service.ts');
    await eventually(
      () => existsSync(path.join(installed.project, '.triptych/cluster.json')),
      START_MS,
      'the cluster has a name',
    );
    service = installed.start({}, process.execPath, 'service.js');
    await eventually(() => /^ready$/m.test(output) || cluster.exitCode !== null, START_MS, 'the cluster is ready');
    const { processes } = JSON.parse(await installed.run('npx', 'triptych', 'status', '--json')) as ClusterRecord;
    const gateways = processes.filter(({ role }) => role === 'gateway').map(({ host, port }) => `http://${host}:${port}`);
    installed.write(
      'two-zones.ts',
      `
      import { createClient, type Favorite } from '${NAME}/client';
      const [first, second] = process.argv.slice(2).map((gateway) => createClient({ gateways: [gateway], user: 'ann' }));
      await first!.favorites.add('inception-2010');
      const films: readonly Favorite[] = await second!.favorites.all();
      console.log(films.map(({ filmId }) => filmId).join());
    `,
    );
    await installed.compile('two-zones.ts');
    expect(await installed.run('node', 'two-zones.js', ...gateways)).toBe('inception-2010\n');
    expect((await fetch(`${gateways[0]}/docs/swagger-ui.css`)).status).toBe(200);
    const next = await Promise.all(['ann', 'nobody'].map((user) => patientFetch(`${gateways[1]}/v1/users/${user}/next-film`)));
    expect(next.map(({ status }) => status)).toEqual([200, 404]);
    expect(await next[0]!.json()).toMatchObject({ filmId: 'inception-2010' });
    // A page leaves out the parts that miss its deadline.
    const page = (url: string) => expect.poll(async () => (await fetch(url)).json(), { timeout: START_MS });
    await page(`${gateways[1]}/v1/users/ann/top-films`).toMatchObject({ films: [{ title: 'Inception' }], degraded: false });
    expect(await (await fetch(`${gateways[0]}/docs/json`)).text()).toContain('/v1/users/{userId}/next-film');
    await page(`${gateways[0]}/v1/users/ann/home`).toMatchObject({ rows: [{ title: 'For the holidays' }] });
  } finally {
    service?.kill();
    // Like Ctrl-C in a terminal.
    process.kill(-cluster.pid!, 'SIGINT');
    await ended;
  }
  expect(output).toMatch(/stopped\n$/);
});

/**
 * Builds every program into dist/apps/<program>/<name>.js, the pages of the console and the TV into dist/apps, and the device client with
 * its types into dist/client, if the sources have changed. It compares contents, since a checkout changes dates. A build replaces dist/ as a
 * whole, so a failed one keeps the last good one.
 * dist/build.json says which release it is. Running clusters have copies of their own.
 * `npx nest build` uses the same configuration and makes the same files, but is slower and only knows Nest's projects.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { alone } from './alone.mjs';
import { releaseName } from './release-name.mjs';
import { environment, orRefuse, pinnedNode, root, SetupRefused, setUp, setUpLock } from './setup.mjs';

const dist = path.join(root, 'dist');
const stampFile = path.join(dist, 'sources.sha256');
const buildFile = path.join(dist, 'build.json');

const SOURCE = /\.(ts|css|html|woff2)$/;
const DOCS_PAGES = /^(swagger-ui-(bundle|standalone-preset)\.js(\.LICENSE\.txt)?|swagger-ui\.css|favicon.*|LICENSE|NOTICE)$/;
const SOURCE_FILES = ['package-lock.json', 'tsconfig.json', 'rspack.config.mjs'];
const SOURCE_FOLDERS = ['apps', 'libs', 'bench', 'examples', 'test/simulation', 'test/support', 'test/costs'];

function sourceFiles() {
  const files = [...SOURCE_FILES];
  for (const folder of SOURCE_FOLDERS) {
    if (!existsSync(path.join(root, folder))) continue;
    for (const entry of readdirSync(path.join(root, folder), { recursive: true, withFileTypes: true })) {
      if (!entry.isFile() || !SOURCE.test(entry.name) || entry.name.startsWith('.') || entry.name.endsWith('spec.ts')) continue;
      files.push(path.relative(root, path.join(entry.parentPath ?? entry.path, entry.name)));
    }
  }
  return files.sort();
}

function hashOfSources() {
  const hash = createHash('sha256');
  for (const file of sourceFiles())
    hash
      .update(`${file}\0`)
      .update(readFileSync(path.join(root, file)))
      .update('\0');
  return hash.digest('hex');
}

/** The content of build.json. @param hash of the sources */
function buildRecord(hash) {
  const { version } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'));
  const sources = [...SOURCE_FILES, ...SOURCE_FOLDERS, 'package.json'];
  return { release: releaseName({ root, version, sources, hash }), builtAt: new Date().toISOString() };
}

/** The programs that exist: output name and source file, both relative. */
function programs() {
  const sources = {
    'apps/tracing/tracing': 'libs/opentelemetry/src/tracing.ts',
    'apps/cassandra/driver': 'libs/cassandra-driver/src/driver.ts',
    'apps/sim/run': 'test/simulation/run.ts',
    'apps/bench/run': 'bench/run.ts',
    'apps/bench/hello': 'bench/hello.ts',
    'apps/bench/messages-alone': 'bench/messages-alone.ts',
    'apps/bench/noisy-load': 'bench/noisy-load.ts',
    'apps/bench/redis-app': 'bench/redis-app.ts',
    'apps/bench/cassandra-app': 'bench/cassandra-app.ts',
    'apps/bench/fill-store': 'bench/fill-store.ts',
  };
  sources['apps/cluster/sdk-bucket'] = 'libs/backup/src/storage/s3/sdk-bucket.ts';
  sources['apps/cluster/round-robin'] = 'apps/round-robin/src/main.ts';
  for (const file of sourceFiles())
    if (/^examples\/[^/]+\.ts$/.test(file)) sources[`apps/${file.slice(0, -'.ts'.length)}`] = file;
  for (const app of readdirSync(path.join(root, 'apps'))) {
    // These run in a browser and are built separately.
    if (app === 'console' || app === 'tv' || app === 'round-robin') continue;
    for (const name of ['main', 'cli', 'machines', 'generator', 'undo-guard'])
      sources[`apps/${app}/${name}`] = `apps/${app}/src/${name}.ts`;
  }
  return Object.entries(sources).filter(([, source]) => existsSync(path.join(root, source)));
}

/** Only what the page at /docs loads. The package itself brings another one that reports installations, so users do not install it. */
function copyDocsPages(folder) {
  for (const name of readdirSync(path.join(root, 'node_modules/swagger-ui-dist'))) {
    if (!DOCS_PAGES.test(name)) continue;
    cpSync(path.join(root, 'node_modules/swagger-ui-dist', name), path.join(folder, name));
  }
}

async function build() {
  const { rspack } = await import('@rspack/core');
  const { clientConfigurationOf, configurationOf, pageConfigurationOf, tvConfigurationOf } = await import('../rspack.config.mjs');
  const stamp = hashOfSources();
  const record = buildRecord(stamp);
  const fresh = path.join(root, `dist.${process.pid}.new`);
  // A compilation for each program: in a shared one, the imports of one program would change the bundles of the others.
  const configurations = programs().map(([name, source]) => configurationOf({ [name]: path.join(root, source) }, fresh));
  if (existsSync(path.join(root, 'apps/console'))) configurations.push(pageConfigurationOf(fresh));
  if (existsSync(path.join(root, 'apps/tv'))) configurations.push(tvConfigurationOf(fresh));
  if (existsSync(path.join(root, 'libs/client'))) configurations.push(clientConfigurationOf(path.join(fresh, 'client')));
  const stats = await new Promise((resolve, reject) => {
    rspack(configurations, (error, result) => (error ? reject(error) : resolve(result)));
  });
  if (stats.hasErrors()) {
    rmSync(fresh, { recursive: true, force: true });
    console.error(stats.toString({ preset: 'errors-only', colors: process.stdout.isTTY }));
    process.exitCode = 1;
    return;
  }
  if (existsSync(path.join(root, 'libs/client')))
    (await import('./client-types.mjs')).writeClientTypes(path.join(fresh, 'client'));
  if (existsSync(path.join(root, 'apps/gateway'))) copyDocsPages(path.join(fresh, 'apps/gateway/docs'));
  if (existsSync(path.join(root, 'apps/tv'))) (await import('./tv-page.mjs')).writeTvPage(path.join(fresh, 'apps/tv'));
  writeFileSync(path.join(fresh, path.basename(stampFile)), stamp);
  writeFileSync(path.join(fresh, path.basename(buildFile)), `${JSON.stringify(record, null, 2)}\n`);
  const old = path.join(root, `dist.${process.pid}.old`);
  mkdirSync(dist, { recursive: true });
  renameSync(dist, old);
  renameSync(fresh, dist);
  rmSync(old, { recursive: true, force: true });
}

/** Builds under the pinned Node unless dist/ is up to date. @throws SetupRefused if the build fails */
export async function buildIfChanged() {
  const isBuilt = () => existsSync(buildFile) && existsSync(stampFile) && readFileSync(stampFile, 'utf8') === hashOfSources();
  if (isBuilt()) return;
  await alone(setUpLock, async () => {
    if (isBuilt()) return;
    console.log('Building ...');
    const child = spawn(pinnedNode, [fileURLToPath(import.meta.url), '--now'], { cwd: root, env: environment, stdio: 'inherit' });
    const code = await new Promise((resolve) => child.on('close', resolve));
    if (code !== 0) throw new SetupRefused('the build failed, see above; dist/ is unchanged.');
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await orRefuse(async () => {
    if (process.argv.includes('--now')) return build();
    await setUp();
    await buildIfChanged();
  });
}

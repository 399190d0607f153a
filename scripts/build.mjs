/**
 * Builds groups of programs (programs.mjs) into dist/ unless they are up to date. `npm run build [GROUP...]` builds all groups by
 * default. Sources are compared by content, because a checkout changes their modification times. A failed build leaves dist/
 * unchanged.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { builtGroups, writeStamp } from './build-stamp.mjs';
import { PROGRAMS } from './programs.mjs';
import { releaseName } from './release-name.mjs';
import { reportSetupErrors, SetupError } from './setup-error.mjs';
import { environment, pinnedNode, root, setUp, setUpLock } from './setup.mjs';
import { withLock } from './with-lock.mjs';

const dist = path.join(root, 'dist');

const SOURCE = /\.(ts|mjs|css|html|woff2)$/;
const SOURCE_FILES = ['package.json', 'package-lock.json', 'tsconfig.json', 'rspack.config.mjs'];
const SOURCE_FOLDERS = ['apps', 'libs', 'bench', 'examples', 'scripts', 'test/simulation/store', 'test/support', 'test/costs'];
/** The files that the page at /docs loads. Users do not install swagger-ui-dist, because it sends install telemetry. */
const DOCS_PAGES = /^(swagger-ui-(bundle|standalone-preset)\.js(\.LICENSE\.txt)?|swagger-ui\.css|favicon.*|LICENSE|NOTICE)$/;

function hashOfSources() {
  const files = SOURCE_FOLDERS.filter((folder) => existsSync(path.join(root, folder))).flatMap((folder) =>
    readdirSync(path.join(root, folder), { recursive: true })
      .filter((name) => SOURCE.test(name) && !path.basename(name).startsWith('.') && !name.endsWith('spec.ts'))
      .map((name) => path.join(folder, name)),
  );
  const hash = createHash('sha256');
  for (const file of [...SOURCE_FILES, ...files.sort((a, b) => (a < b ? -1 : 1))])
    hash.update(`${file}\0`).update(readFileSync(path.join(root, file)));
  return hash.digest('hex');
}

async function compile(groups, output) {
  const { rspack } = await import('@rspack/core');
  const { clientConfigurationOf, configurationOf, pageConfigurationOf, tvConfigurationOf } = await import('../rspack.config.mjs');
  const programs = Object.assign({}, ...groups.map((group) => PROGRAMS[group]));
  const forBrowsers = { console: pageConfigurationOf, tv: tvConfigurationOf };
  for (const name of ['client', 'offline']) forBrowsers[name] = () => clientConfigurationOf(path.join(output, 'client'), name);
  // One compilation per program: in a shared compilation, the imports of one program would change the other bundles.
  const configurations = Object.entries(programs)
    .filter(([, source]) => source === null || existsSync(path.join(root, source)))
    .map(
      ([name, source]) => forBrowsers[name]?.(output) ?? configurationOf({ [`apps/${name}`]: path.join(root, source) }, output),
    );
  const stats = await new Promise((resolve, reject) => {
    rspack(configurations, (error, result) => (error ? reject(error) : resolve(result)));
  });
  if (stats.hasErrors()) throw new SetupError(stats.toString({ preset: 'errors-only', colors: process.stderr.isTTY }));
  if ('client' in programs) (await import('./client-types.mjs')).writeClientTypes(path.join(output, 'client'));
  if ('tv' in programs) (await import('./tv-page.mjs')).writeTvPage(path.join(output, 'apps/tv'));
  if ('bench/run' in programs)
    for (const file of ['test/support/hosts/delay_line.py', 'test/support/stall-monitor-process.mjs'])
      cpSync(path.join(root, file), path.join(output, 'apps/bench', path.basename(file)));
  if ('gateway/main' in programs) {
    const swagger = path.join(root, 'node_modules/swagger-ui-dist');
    for (const name of readdirSync(swagger).filter((one) => DOCS_PAGES.test(one))) {
      cpSync(path.join(swagger, name), path.join(output, 'apps/gateway/docs', name));
    }
  }
}

/** Adds groups to dist/ if the sources are unchanged, and replaces dist/ as a whole otherwise. */
async function build(groups) {
  const hash = hashOfSources();
  const kept = builtGroups(hash);
  const [fresh, old] = ['new', 'old'].map((suffix) => `${dist}.${process.pid}.${suffix}`);
  try {
    await compile(groups, fresh);
    if (kept.length > 0) cpSync(fresh, dist, { recursive: true });
    else {
      const { version } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'));
      const release = releaseName({ root, version, sources: [...SOURCE_FILES, ...SOURCE_FOLDERS], hash });
      writeFileSync(path.join(fresh, 'build.json'), `${JSON.stringify({ release, builtAt: new Date() }, null, 2)}\n`);
      mkdirSync(dist, { recursive: true });
      renameSync(dist, old);
      renameSync(fresh, dist);
    }
    writeStamp(hash, [...kept, ...groups]);
  } finally {
    for (const folder of [fresh, old]) rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Installs packages and builds the groups, if necessary.
 * @throws SetupError
 */
export async function ensureBuilt(groups = Object.keys(PROGRAMS)) {
  await setUp();
  const missing = () => {
    const built = builtGroups(hashOfSources());
    // A new build replaces all of dist/. Rebuild these groups too, because a running cluster or drill may still need them.
    const inUse = builtGroups().filter((group) => group === 'cluster' || group === 'tools');
    return [...new Set([...groups, ...inUse])].filter((group) => !built.includes(group));
  };
  if (missing().length === 0) return;
  await withLock(setUpLock, async () => {
    const args = missing();
    if (args.length === 0) return;
    console.error('Building ...');
    // Build in a child process on the pinned Node, because this process may run on a Node that is too old for the bundler.
    const options = { cwd: root, env: environment, stdio: 'inherit' };
    const child = spawn(pinnedNode, [fileURLToPath(import.meta.url), '--now', ...args], options);
    const code = await new Promise((resolve) => child.on('close', resolve));
    if (code !== 0) throw new SetupError('the build failed, see above; dist/ is unchanged.');
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const args = process.argv.slice(2);
  await reportSetupErrors(() => (args[0] === '--now' ? build(args.slice(1)) : ensureBuilt(args.length > 0 ? args : undefined)));
}

/** Builds the two Containerfiles, and runs their programs as a container does. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { installPackage, packedTarball } from '../../support/installed-package.js';
import { ImageBuilder } from './image-builder.js';

const PASSWORD = randomUUID();
const REGISTRY = execFileSync('npm', ['config', 'get', 'registry'], { encoding: 'utf8' }).trim();
const NPMRC = `registry=${REGISTRY}\n//registry.example/:_authToken=${PASSWORD}\n`;

const builder = new ImageBuilder();
let isSkipped = false;
beforeAll(async () => {
  await builder.addBaseImages().catch((error: Error) => {
    isSkipped = lacks('debian', `the base images cannot be made: ${error.message.slice(0, 500)}`);
  });
}, 900_000);
afterAll(() => builder.remove());

async function build(image: string, containerfile: string, context: string): Promise<void> {
  const secret = `id=npmrc,src=${context}/.npmrc`;
  await builder.buildah('build', '--pull-never', '--secret', secret, '-t', image, '-f', containerfile, context);
}

/** Expects that the first run of a command in a new container finds `file` in the compile cache. */
async function expectCompiled(image: string, command: string, file: string): Promise<void> {
  const output = await builder.run(image, `NODE_DEBUG_NATIVE=COMPILE_CACHE ${command} 2>&1 | grep -F ${file}`);
  expect(output).toMatch(/was accepted/);
}

it("Triptych's image has the named version, is small, and runs a host without a network and without root", async ({ skip }) => {
  skip(isSkipped);
  const context = path.join(builder.directory, 'clone');
  const tarball = await packedTarball();
  mkdirSync(context);
  copyFileSync(tarball, path.join(context, path.basename(tarball)));
  writeFileSync(path.join(context, 'triptych-queue-triptych-9.0.0.tgz'), 'another version');
  writeFileSync(path.join(context, '.npmrc'), NPMRC);
  await build('triptych', path.resolve('deploy/Containerfile'), context);

  const { addedMb, hasSecret } = await builder.inspect('triptych', PASSWORD);
  expect(hasSecret).toBe(false);
  expect(addedMb).toBeLessThan(300);
  await expectCompiled('triptych', 'triptych serve', 'apps/server/main.js');

  // The guide's commands, each without Podman's own arguments.
  const guide = readFileSync('docs/operate/hosts.md', 'utf8').replaceAll('\\\n', '');
  const [init, serve, invite] = [...guide.matchAll(/^podman .*(?:"\$IMAGE"|exec triptych triptych) +(.*)/gm)].map(([, args]) =>
    args!.replace('a.example', '127.0.0.1').replace(/--auth-.*/, '--no-auth'),
  );
  const isLive = `node -e "fetch('http://127.0.0.1:3000/health/live')" 2>/dev/null`;
  const output = await builder.run(
    'triptych',
    `id -u; triptych --version; triptych ${init}; TRIPTYCH_WARM_UP=off TRIPTYCH_DRAIN_MS=0 triptych ${serve} &
     until ${isLive}; do kill -0 $!; sleep 1; done; triptych ${invite}; kill $!; wait $!`,
  );
  expect(output.split('\n').slice(0, 2)).toEqual(['1000', JSON.parse(readFileSync('package.json', 'utf8')).version]);
  expect(output).toMatch(/^triptych-\S{40,}$/m);
}, 1_200_000);

it("the image of a new application holds none of the project's secrets", async ({ skip, onTestFinished }) => {
  skip(isSkipped);
  const installed = await installPackage();
  onTestFinished(() => installed.remove());
  await installed.run('npx', 'triptych', 'new', 'app', 'shop');
  const app = installed.inside('shop');
  app.write('.npmrc', NPMRC);
  for (const file of ['.env', 'signing.key', 'deploy/production.env']) app.write(file, PASSWORD);
  await app.run('npm', 'install', '--package-lock-only', '--no-audit');
  await build('shop', path.join(app.project, 'Containerfile'), app.project);

  const { addedMb, hasSecret } = await builder.inspect('shop', PASSWORD);
  expect(hasSecret).toBe(false);
  expect(addedMb).toBeLessThan(400);
  const serve = 'TRIPTYCH_NODE_ID=a1 triptych serve --gateway /app/dist/main.js';
  expect(await builder.run('shop', `${serve} || true`)).toContain('is not set');
  await expectCompiled('shop', serve, '/app/dist/app.module.js');
}, 1_200_000);

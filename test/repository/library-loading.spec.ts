/** Loading a library must not load a package that the application may lack, or a large one that only one feature needs. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import path from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { ABORTING_FLAGS, ABORTING_PROGRAM } from '../../libs/platform/runtime/testing/fast-api-abort.js';
import manifest from '../../package.json' with { type: 'json' };
import { bundleLibraries, loadedWith, packageOf } from '../../scripts/library-bundle.mjs';
import { LIBRARY_SOURCES } from '../../scripts/library-sources.mjs';

const SMALL = ['rxjs', 'zod', 'msgpackr', 'opossum', '@noble/hashes'];
const NEST = [...SMALL, 'jose', 'pino', '@nestjs/common', '@nestjs/core', 'reflect-metadata'];
/** An application's replica reads its credential file, and creates a certificate. Together, these load in about 13 ms. */
const ENROLLMENT = ['@exodus/bytes', '@peculiar/asn1-x509', '@peculiar/asn1-schema', '@peculiar/utils', 'asn1js'];
const ALLOWED: Readonly<Record<keyof typeof LIBRARY_SOURCES, readonly string[]>> = {
  client: [],
  'client/offline': [],
  store: [...SMALL, 'lmdb'],
  cache: ['rxjs', 'opossum'],
  circuit: ['rxjs', 'opossum'],
  services: SMALL,
  gateway: SMALL,
  'gateway/testing': SMALL,
  nest: [...NEST, ...ENROLLMENT],
  'nest/microservices': [...NEST, '@nestjs/microservices'],
  'nest/testing': [...NEST, ...ENROLLMENT, '@nestjs/testing'],
};

let output: unknown;
beforeAll(async () => void (output = await bundleLibraries()), 60_000);

/** Returns the packages, bundled or not, that are loaded together with a library. */
function packagesOf(library: string): string[] {
  const { chunks, externals } = loadedWith(library, output);
  const modules: string[] = chunks.flatMap(({ moduleIds }) => moduleIds);
  const bundled = modules.filter((id) => id.includes('/node_modules/')).map((id) => id.split('/node_modules/').at(-1)!);
  return [...new Set([...bundled, ...externals].filter((specifier) => !isBuiltin(specifier)).map(packageOf))];
}

it('the package exports every library', () =>
  expect(Object.keys(manifest.exports)).toEqual(
    [...Object.keys(LIBRARY_SOURCES), 'internal/*', 'package.json'].map((name) => `./${name}`),
  ));

it('an application that connects to a cluster survives the abort of Node 26.10', () => {
  const directory = mkdtempSync(path.join(import.meta.dirname, '../../node_modules/.libraries-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(path.join(directory, 'bundle'));
  for (const { fileName, code } of output as { fileName: string; code: string }[])
    writeFileSync(path.join(directory, 'bundle', fileName), code);
  const program = `
    const { TriptychModule } = require(${JSON.stringify(path.join(directory, 'bundle', loadedWith('nest', output).chunks[0].fileName))});
    const cluster = { seeds: '127.0.0.1:1', clusterId: 'test', zone: 'zone-a', connectTimeoutMs: 0 };
    require('@nestjs/core').NestFactory.createApplicationContext(TriptychModule.forRoot(cluster), { logger: false }).then(() => {
      ${ABORTING_PROGRAM}
      process.exit();
    });`;
  expect(spawnSync(process.execPath, [...ABORTING_FLAGS, '-e', program], { encoding: 'utf8' }).stdout).toBe('survived\n');
});

it('both bundled and external packages are found', () => expect(packagesOf('circuit').sort()).toEqual(['opossum', 'rxjs']));

it.each(Object.entries(ALLOWED))('/%s loads only its allowed packages', (library, allowed) =>
  expect(packagesOf(library).filter((name) => !allowed.includes(name))).toEqual([]),
);

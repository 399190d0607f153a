/** Loading a library must not load a package that the application may lack, or a large one that only one feature needs. */
import { beforeAll, expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { bundleLibraries, chunkNameOf, packageOf } from '../../scripts/library-bundle.mjs';
import { LIBRARY_SOURCES } from '../../scripts/library-sources.mjs';

const SMALL = ['rxjs', 'zod', 'msgpackr', 'opossum', 'minisearch', '@noble/hashes'];
const NEST = [...SMALL, '@nestjs/common', '@nestjs/core', 'reflect-metadata'];
const ALLOWED: Readonly<Record<keyof typeof LIBRARY_SOURCES, readonly string[]>> = {
  client: [],
  store: [...SMALL, 'lmdb'],
  circuit: ['rxjs', 'opossum'],
  services: SMALL,
  gateway: SMALL,
  'gateway/testing': SMALL,
  nest: NEST,
  'nest/microservices': [...NEST, '@nestjs/microservices'],
  'nest/testing': [...NEST, '@nestjs/testing'],
};

let chunks: Extract<Awaited<ReturnType<typeof bundleLibraries>>[number], { type: 'chunk' }>[];
beforeAll(async () => {
  chunks = (await bundleLibraries()).filter((output) => output.type === 'chunk');
}, 60_000);

/** Returns the packages, bundled or not, that are loaded together with a library. */
function packagesOf(library: string): string[] {
  const files = new Set([`${chunkNameOf(library)}.cjs`]);
  const specifiers: string[] = [];
  for (const file of files) {
    const chunk = chunks.find(({ fileName }) => fileName === file);
    for (const imported of chunk?.imports ?? []) files.add(imported);
    if (chunk === undefined) specifiers.push(file);
    else specifiers.push(...chunk.moduleIds.flatMap((id) => id.split('/node_modules/').slice(1).slice(-1)));
  }
  return [...new Set(specifiers.filter((specifier) => !specifier.startsWith('node:')).map(packageOf))];
}

it('the package exports every library', () =>
  expect(Object.keys(manifest.exports)).toEqual([...Object.keys(LIBRARY_SOURCES), 'package.json'].map((name) => `./${name}`)));

it('both bundled and external packages are found', () => expect(packagesOf('circuit').sort()).toEqual(['opossum', 'rxjs']));

it.each(Object.entries(ALLOWED))('/%s loads only its allowed packages', (library, allowed) =>
  expect(packagesOf(library).filter((name) => !allowed.includes(name))).toEqual([]),
);

/** Loading a library must not load a package that the application may lack, or a large one that only one feature needs. */
import { beforeAll, expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { bundleLibraries, loadedWith, packageOf } from '../../scripts/library-bundle.mjs';
import { LIBRARY_SOURCES } from '../../scripts/library-sources.mjs';

const SMALL = ['rxjs', 'zod', 'msgpackr', 'opossum', '@noble/hashes'];
const NEST = [...SMALL, 'jose', 'pino', '@nestjs/common', '@nestjs/core', 'reflect-metadata'];
const ALLOWED: Readonly<Record<keyof typeof LIBRARY_SOURCES, readonly string[]>> = {
  client: [],
  'client/offline': [],
  store: [...SMALL, 'lmdb'],
  cache: ['rxjs', 'opossum'],
  circuit: ['rxjs', 'opossum'],
  services: SMALL,
  gateway: SMALL,
  'gateway/testing': SMALL,
  nest: NEST,
  'nest/microservices': [...NEST, '@nestjs/microservices'],
  'nest/testing': [...NEST, '@nestjs/testing'],
};

let output: unknown;
beforeAll(async () => void (output = await bundleLibraries()), 60_000);

/** Returns the packages, bundled or not, that are loaded together with a library. */
function packagesOf(library: string): string[] {
  const { chunks, externals } = loadedWith(library, output);
  const modules: string[] = chunks.flatMap(({ moduleIds }) => moduleIds);
  const bundled = modules.filter((id) => id.includes('/node_modules/')).map((id) => id.split('/node_modules/').at(-1)!);
  return [...new Set([...bundled, ...externals].filter((specifier) => !specifier.startsWith('node:')).map(packageOf))];
}

it('the package exports every library', () =>
  expect(Object.keys(manifest.exports)).toEqual(
    [...Object.keys(LIBRARY_SOURCES), 'internal/*', 'package.json'].map((name) => `./${name}`),
  ));

it('the libraries use nothing that Node 20 lacks', () => {
  const newer = /\.valid(?:To|From)Date\b|\b(?:Map|Object)\.groupBy\(|Promise\.(?:withResolvers|try)\(|Array\.fromAsync\(/g;
  const chunks: { readonly code: string }[] = Object.keys(LIBRARY_SOURCES).flatMap((name) => loadedWith(name, output).chunks);
  expect([...new Set(chunks.flatMap(({ code }) => code.match(newer) ?? []))]).toEqual([]);
});

it('both bundled and external packages are found', () => expect(packagesOf('circuit').sort()).toEqual(['opossum', 'rxjs']));

it.each(Object.entries(ALLOWED))('/%s loads only its allowed packages', (library, allowed) =>
  expect(packagesOf(library).filter((name) => !allowed.includes(name))).toEqual([]),
);

import { describe, expect, it } from 'vitest';
import { forbiddenImports, importCycle, LIBRARIES } from './import-rules.js';
import { filesBelow, readSource, typescriptFiles } from './source-tree.js';
import { isSimulated, realTimeIn } from './virtual-time-rules.js';

const files = typescriptFiles('apps', 'libs', 'test', 'bench', 'examples');

const faults = (path: string, text: string) => forbiddenImports({ path, text }).map((line) => line.slice(path.length + 2));

describe('the import rules', () => {
  it('hold for every file', () => {
    expect(files.length).toBeGreaterThan(50);
    expect(files.flatMap(forbiddenImports)).toEqual([]);
  });

  it('cover every library, in the order of the source layout page', () => {
    const folders = new Set(filesBelow('libs').map((at) => at.split('/')[1]));
    expect(folders).toEqual(new Set(LIBRARIES));
    const page = readSource('docs/internals/source-layout.md').text;
    expect(page.match(/(?<=^\| \*\*)[a-z-]+(?=\*\*)/gm)).toEqual(LIBRARIES);
  });

  it.each([
    ['core/ring/token.ts', "import { x } from '../../node/replica.js'", 'core/ must not import node/'],
    ['core/ring/token.ts', "import type { x } from '../../ports/disk.js'", 'core/ must not import ports/'],
    ['core/ring/token.ts', "import { x } from '../../index.js'", 'core/ must not import the files above it'],
    ['core/ring/token.ts', "import { Observable } from 'rxjs'", 'core/ must not import this package'],
    ['core/ring/token.ts', "import { SimClock } from '@app/time'", 'core/ must not import this package'],
    ['core/ring/token.ts', "import { readFileSync } from 'node:fs'", 'core/ must not import this package'],
    ['core/ring/token.ts', "import { deflateSync } from 'node:zlib'", 'core/ may import only crc32'],
    [
      'core/ring/token.ts',
      "import * as contracts from '@app/contracts'",
      'core/ may import only its errors, ids, limits and types',
    ],
    ['core/ring/token.ts', "export { deflateSync } from 'node:zlib'", 'core/ may import only crc32'],
    ['core/ring/token.ts', "const x = await import('../../node/replica.js')", 'core/ must not import node/'],
    ['core/ring/token.ts', "let x: import('../../node/replica.js').Replica", 'core/ must not import node/'],
    ['ports/disk.ts', "import { Token } from '../core/ring/token.js'", 'ports/ must not import core/'],
    ['ports/disk.ts', "import { readFile } from 'node:fs'", 'ports/ must not import this package'],
    ['node/replica.ts', "import { LmdbEngine } from '../adapters/lmdb-engine.js'", 'node/ must not import adapters/'],
    ['node/replica.ts', "import { WireClient } from '@app/wire'", 'node/ must not import this package'],
    ['node/replica.ts', "import { x } from '../testing/sim-disk.js'", 'production code must not import testing/'],
    ['adapters/lmdb-engine.ts', "import { StoreModule } from '../nest/store.module.js'", 'adapters/ must not import nest/'],
    ['testing/test-cluster.ts', "import { StoreModule } from '../nest/store.module.js'", 'testing/ must not import nest/'],
    ['adapters/x.ts', "import { Clock } from '@app/circuit'", 'libs/store must not use this module'],
    ['node/x.ts', "import { ROWS_START } from '../core/row/row-keys.js'", 'walk the table with TableWalker'],
    ['node/x.ts', "import * as index from '../core/row/token-index.js'", 'walk the table with TableWalker'],
    ['server/x.ts', "import { tokenCursor } from '../node/walk/token-cursor.js'", 'walk the table with TableWalker'],
    ['node/replica.ts', "import { open } from 'lmdb'", 'only a few files may import this package'],
    ['node/replica.ts', "import { Injectable } from '@nestjs/common'", 'only a few files may import this package'],
    ['node/replica.ts', "import fc from 'fast-check'", 'only a few files may import this package'],
  ])('in libs/store/src/%s, refuse %s', (at, text, fault) => {
    expect(faults(`libs/store/src/${at}`, text).map((line) => line.replace(/^[^ ]+ /, ''))).toEqual([fault]);
  });

  it.each([
    ['libs/circuit/src/circuit.ts', "import x from 'opossum'", 'only a few files'],
    ['libs/nest/src/x.ts', "import type { Favorite } from '@app/films/services'", 'the platform must not import films'],
    ['libs/data-tools/backup/x.ts', "import { isFilmRow } from '@app/films'", 'the platform must not import films'],
    ['libs/services/src/x.ts', "import { isFilmRow } from '../../films/src/catalog-rows.js'", 'by name, not by path'],
    ['libs/circuit/src/circuit.ts', "import { gateway } from '../../../apps/gateway/src/main.js'", 'an app must not be imported'],
    ['apps/cluster/src/main.ts', "import { gateway } from '../../gateway/src/main.js'", 'an app must not be imported'],
    ['apps/gateway/src/main.ts', "import { Token } from '../../../libs/store/src/core/ring/token.js'", 'by name, not by path'],
    ['apps/gateway/src/main.ts', "import { Token } from '@app/store/core/ring/token'", 'one of its entry points'],
    ['apps/gateway/src/main.ts', "import { Token } from '@app/ring'", 'one of its entry points'],
    ['apps/gateway/src/main.ts', "import { Test } from '@nestjs/testing'", 'only a few files'],
    ['apps/gateway/src/main.ts', "import { SimDisk } from '@app/store/testing'", 'must not import testing/'],
    ['apps/gateway/src/main.ts', "import { runDrills } from '@app/drill'", 'only the command line'],
    ['apps/cli/src/main.ts', "import { GatewayModule } from '@app/gateway'", 'only the server'],
    ['libs/platform/time/clock.ts', "import { NodeId } from '@app/contracts'", 'must not use this module'],
    ['libs/platform/files/lock.ts', "import { Clock } from '@app/time'", 'must not use this module'],
    ['libs/platform/http/hooks.ts', "import { Clock } from '../time/clock.js'", 'by name, not by path'],
    ['libs/store/store-client/calls.ts', "import { Token } from '../src/core/ring/token.js'", 'by name, not by path'],
    ['libs/store/src/server/x.ts', "import { ListStore } from '@app/store-client'", 'must not use this module'],
    ['libs/wire/src/frame.ts', "import { ListStore } from '@app/store'", 'must not use a library above its own'],
    ['libs/wire/src/frame.ts', "import { Server } from '@nestjs/microservices'", 'only a few files'],
    ['libs/client/src/calls.ts', "import { map } from 'rxjs'", 'has no dependencies'],
    ['libs/client/src/calls.ts', "import type { ErrorCode } from '@app/contracts'", 'has no dependencies'],
    ['libs/client/src/core/call.ts', "import { platform } from '../platform.js'", 'core/ may import only types'],
  ])('in %s, refuse %s', (at, text, fault) => {
    expect(faults(at, text)).toEqual([expect.stringContaining(fault)]);
  });

  it.each([
    [
      'libs/store/src/core/ring/token.ts',
      "import { assert, type RingMember } from '@app/contracts'; import { crc32 } from 'node:zlib'",
    ],
    [
      'libs/store/src/ports/disk.ts',
      "import type { Token } from '../core/ring/token.js'; import type { Clock } from '@app/time'",
    ],
    [
      'libs/store/src/node/replication/replica.ts',
      "import { Observable } from 'rxjs'; import type { Disk } from '../ports/disk.js'",
    ],
    [
      'libs/store/src/node/replica.spec.ts',
      "import { testCluster } from '../testing/test-cluster.js'; import fc from 'fast-check'",
    ],
    [
      'libs/store/src/nest/store.module.ts',
      "import { Module } from '@nestjs/common'; import { x } from '../adapters/lmdb-engine.js'",
    ],
    ['libs/circuit/src/opossum-defects.spec.ts', "import CircuitBreaker from 'opossum'; import { Test } from '@nestjs/testing'"],
    ['apps/favorites-service/src/main.ts', "import { openLmdbEngine } from '@app/store/adapters'"],
    ['libs/circuit/src/opossum-circuit.ts', "import CircuitBreaker from 'opossum'"],
    ['apps/gateway/src/main.ts', "import { Circuit } from '@app/circuit'; import fastify from 'fastify'"],
    ['apps/gateway/src/testing/x.ts', "import { y } from '../../../../libs/store/store-client/testing/memory-list-store.js'"],
    ['libs/store/src/adapters/disk.long-spec.ts', "import { skipUnless } from '../../../../test/support/capability.js'"],
  ])('in %s, allow %s', (at, text) => {
    expect(faults(at, text)).toEqual([]);
  });
});

describe('import cycles', () => {
  const cycleIn = (texts: Readonly<Record<string, string>>) =>
    importCycle(Object.entries(texts).map(([path, text]) => ({ path, text })));

  it('do not exist, type imports included', () => {
    expect(importCycle(files)).toBeNull();
  });

  it('do not exist between the build scripts', () => {
    const scripts = ['rspack.config.mjs', ...filesBelow('scripts')].map(readSource);
    expect(importCycle(scripts)).toBeNull();
  });

  it('are found through type imports, re-exports and entry points', () => {
    const [a, b, c] = [
      "import type { B } from './b.js';",
      "export { type C } from './sub/c.js';",
      "import { a } from '../a.js';",
    ];
    expect(cycleIn({ 'x/start.ts': "import './a.js';", 'x/a.ts': a, 'x/b.ts': b, 'x/sub/c.ts': c })).toEqual([
      'x/a.ts',
      'x/b.ts',
      'x/sub/c.ts',
      'x/a.ts',
    ]);
    const [index, clock] = ['libs/platform/time/index.ts', 'libs/platform/time/clock.ts'];
    expect(cycleIn({ [index]: "export * from './clock.js';", [clock]: "let x: import('@app/time').Clock;" })).toEqual([
      index,
      clock,
      index,
    ]);
  });

  it('do not include two paths to the same file', () => {
    expect(
      cycleIn({
        'x/a.ts': "import './b.js'; import './c.js';",
        'x/b.ts': "import './d.js';",
        'x/c.ts': "import './d.js';",
        'x/d.ts': "import 'rxjs';",
      }),
    ).toBeNull();
  });
});

describe('time and randomness', () => {
  it('come from ports in every file that a simulation runs', () => {
    const simulated = files.filter((file) => isSimulated(file.path));
    expect(simulated.length).toBeGreaterThan(30);
    expect(simulated.flatMap(realTimeIn)).toEqual([]);
  });

  it.each([
    ['const now = Date.now();', 'Date.now'],
    ['const now = new Date();', 'new Date()'],
    ['const now = Date();', 'Date()'],
    ['const draw = Math.random();', 'Math.random'],
    ['const draw = [1].map(Math.random);', 'Math.random'],
    ['performance.now();', 'performance.now'],
    ['process.hrtime.bigint();', 'process.hrtime'],
    ['process.nextTick(run);', 'process.nextTick'],
    ['setTimeout(run, 1);', 'setTimeout'],
    ['globalThis.setTimeout(run, 1);', 'setTimeout'],
    ['const later = setImmediate;', 'setImmediate'],
    ['queueMicrotask(run);', 'queueMicrotask'],
    ['async () => 1;', 'async'],
    ['const x = await y;', 'await'],
    ['for await (const x of y) {}', 'await'],
    ['new Promise(run);', 'new Promise'],
    ['Promise.resolve(1);', 'Promise.resolve'],
    ['x.then(run);', '.then'],
    ["import { randomBytes } from 'node:crypto';", 'randomBytes of node:crypto'],
    ["import * as crypto from 'node:crypto';", 'all of node:crypto'],
    ["import { timer } from 'rxjs';", 'timer of rxjs'],
    ["import { delay as later } from 'rxjs/operators';", 'delay of rxjs/operators'],
    ["import { setTimeout as wait } from 'node:timers/promises';", 'node:timers/promises'],
  ])('are found in %s', (text, what) => {
    const found = realTimeIn({ path: 'libs/store/src/core/x.ts', text });
    expect(found.map((line) => line.replace(/^[^ ]+ /, ''))).toEqual([what]);
  });

  it.each([
    '// Date.now() and setTimeout in a comment',
    "const text = 'await new Promise';",
    'const date = new Date(millis);',
    'interface Port { setTimeout(task: () => void): void }',
    'clock.after(1, run); random.fraction();',
    "import { map, Observable } from 'rxjs';",
    "import { createHmac } from 'node:crypto';",
  ])('are not found in %s', (text) => {
    expect(realTimeIn({ path: 'libs/store/src/core/x.ts', text })).toEqual([]);
  });
});

import { readFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { requireCurrentBuild } from '../support/current-build.js';
import { errorsInEs2018, isEs2018, platformGlobals } from './chromium-68.js';
import { readSource, ROOT } from './source-tree.js';

await requireCurrentBuild('client');

const MAX_BYTES = 14_500;
const OFFLINE_MAX_BYTES = 33_200;

describe('the bundle of the device client', () => {
  const folder = path.join(ROOT, 'dist/client');
  const code = readFileSync(path.join(folder, 'client.js'), 'utf8');

  it('is at most 14.5 kB, compressed', () => {
    expect(code).toContain('createClient');
    expect(gzipSync(code, { level: 9 }).length).toBeLessThanOrEqual(MAX_BYTES);
  });

  it('has only syntax of Chromium 68, and reaches the platform through one global', () => {
    expect(isEs2018(code)).toBe(true);
    expect(platformGlobals(code)).toEqual(['self']);
  });

  it('has a second form with the offline queue, of at most 33.2 kB, for the same platforms', () => {
    const offline = readFileSync(path.join(folder, 'offline.js'), 'utf8');
    expect([code, offline].map((each) => each.includes('createOfflineClient'))).toEqual([false, true]);
    expect(gzipSync(offline, { level: 9 }).length).toBeLessThanOrEqual(OFFLINE_MAX_BYTES);
    expect([isEs2018(offline), platformGlobals(offline)]).toEqual([true, ['self']]);
  });

  it('calls only methods of Chromium 68, and needs no types of browsers or Node', () => {
    const newer = path.join(ROOT, 'libs/client/src/newer.ts');
    const errors = errorsInEs2018(
      ['index.ts', 'offline/index.ts'].map((name) => path.join(ROOT, 'libs/client/src', name)),
      {
        [newer]:
          "import { platform } from './platform.js'; export const x = [[1].at(-1), Object.fromEntries([]), platform.structuredClone(1), setTimeout];",
      },
    );
    expect(errors.filter((error) => !error.startsWith('newer.ts'))).toEqual([]);
    // What it is to find.
    expect(errors.map((error) => /'(\w+)'/.exec(error)?.[1])).toEqual(['at', 'fromEntries', 'structuredClone', 'setTimeout']);
  });

  it('has types that an app for browsers can use, and that find its mistakes', () => {
    const app = `import { createClient, type Favorite, type ListUpdate } from './client.js';
      import { createOfflineClient, type ListChange } from './offline.js';
      createOfflineClient({ gateways: ['/'], user: 'ann', queueStorage: localStorage, onConflict: ({ change }) => change.filmId });
      const client = createClient({ gateways: ['/'], user: 'ann', fetch, storage: localStorage, token: async () => 'token' });
      export const stop: () => void = client.favorites.follow(({ items }: ListUpdate) => console.log(items[0]?.filmId));
      export const added: Promise<Favorite> = client.favorites.add('heat-1995', { signal: new AbortController().signal, position: 'first' });
      client.favorites.move('heat-1995', 'top'); client.home({ consistency: 'most' }); client.status.zones;
      const wishes = client.list<{ note: string }>('wishlist'); wishes.get('a').then((entry) => entry?.value?.note.length);
      client.list('seen').add('a'); wishes.add('a', { value: { note: 'x', stars: 1 } });
      createOfflineClient<ListChange<number>>({ gateways: ['/'], user: 'ann', onConflict: ({ change }) => 'itemId' in change && change.value?.toFixed() });`;
    const errors = errorsInEs2018([], { [path.join(folder, 'app.mts')]: app }, ['lib.es2018.d.ts', 'lib.dom.d.ts']);
    expect(errors.map((error) => /['"]+(top|most|zones|stars)['"]+/.exec(error)?.[1] ?? error)).toEqual([
      'top',
      'most',
      'zones',
      'stars',
    ]);
  });
});

it.each(['client.md', 'offline.md'])('the examples of docs/use/%s run in Chromium 68 as they are', (page) => {
  const examples = [...readSource(`docs/use/${page}`).text.matchAll(/```js\n([^]*?)```/g)].map(([, code]) => code!);
  expect(examples.length).toBeGreaterThanOrEqual(2);
  // A module may use `await` outside of functions since version 89.
  for (const code of examples) expect([code, isEs2018(code), /\bawait\b/.test(code)]).toEqual([code, true, false]);
});

it('newer syntax and globals are found', () => {
  const old = 'let a = { ...b, async c() { for await (const d of e) a **= d; } }; try { a = /(?<=x)/s; } catch (f) {}';
  expect(isEs2018(old)).toBe(true);
  for (const newer of ['a?.b', 'a ?? b', 'try {} catch {}', 'class A { b = 1 }', 'class A { #b = 1 }', 'a ||= b'])
    expect([newer, isEs2018(`${old} ${newer}`)]).toEqual([newer, false]);
  expect(platformGlobals('const f = ({ a }) => queueMicrotask(a, { fetch: structuredClone }); f(Promise);')).toEqual([
    'queueMicrotask',
    'structuredClone',
  ]);
});

/**
 * The code of examples/README.md is quoted from tested files, and docs/extend/services.md lists the built-in
 * services. nest-conventions.long-spec.ts runs the files that docs/extend/services.md shows.
 */
import { readFileSync } from 'node:fs';
import { genreLookup, serviceDeclarations, storedFavorites, storedFilms, storedRatings, storedRows } from '@app/films/services';
import { defineService, remoteService, serveService, type ServiceCall } from '@app/services';
import { aFilm, FakeServices, loadFilms } from '@app/films/testing';
import { type CallContext, TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { WireClient } from '@app/wire';
import { defer, of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { identityOf, SimWire } from '../../../wire/src/testing/sim-wire.js';

const ROOT = new URL('../../../../', import.meta.url);
const textOf = (path: string): string => readFileSync(new URL(path, ROOT), 'utf8');
const guide = textOf('examples/README.md');

const contextOf = (clock: SimClock): CallContext => {
  return {
    deadlineMs: clock.monotonicMs() + 300,
    traceId: 'guide',
    priority: 'read',
    principal: { kind: 'service', name: 'guide' },
  };
};

interface TrailersService {
  /** Errors: ITEM_NOT_FOUND if the film has no trailer. */
  readonly find: ServiceCall<{ readonly film: string }, { readonly url: string }>;
}

const trailersDeclaration = defineService<TrailersService>('trailers', { find: 'read' });

const trailers: TrailersService = {
  find: ({ film }) =>
    defer(() => {
      if (film !== 'heat-1995') throw new TriptychError('ITEM_NOT_FOUND', 'this film has no trailer', { film });
      return of({ url: 'https://example.com/heat.mp4' });
    }),
};

describe('the guides to services', () => {
  it('creates the stored services', () => {
    const clock = new SimClock();
    const store = new MemoryListStore(clock);
    const zone = 'zone-a';
    loadFilms(store, [aFilm('heat-1995', { title: 'Heat' })]);

    const films = storedFilms(store, clock);
    const genres = genreLookup(films, clock);
    genres.learning$.subscribe(); // loads the genres of the catalog
    const favorites = storedFavorites(store, { zone, genreOf: genres.genreOf });
    const ratings = storedRatings(store);
    const rows = storedRows({ films, favorites, clock });

    const titles: string[] = [];
    favorites.add({ user: 'ann', film: 'heat-1995' }, contextOf(clock)).subscribe();
    ratings
      .set({ user: 'ann', film: 'heat-1995', value: 5 }, contextOf(clock))
      .subscribe(({ mark }) => titles.push(`${mark.stars} stars`));
    rows
      .rows({ user: 'ann', limit: 2 }, contextOf(clock))
      .subscribe((reply) => titles.push(...reply.rows.map(({ title }) => title)));
    expect(titles).toEqual(['5 stars', 'Top rated', 'Because you added Heat']);
  });

  it('hosts a new service and calls it from another process', () => {
    const { server, network, clock, random, port } = new SimWire();
    const address = { host: 'sim', port };
    const identity = identityOf('gateway-a', 'gateway');
    const context = contextOf(clock);
    const lines: string[] = [];
    const log = (line: string): void => void lines.push(line);

    serveService(trailersDeclaration, trailers, server, clock);

    const client = new WireClient({ address, identity, network, clock, random });
    const remoteTrailers = remoteService(trailersDeclaration, client);
    remoteTrailers.find({ film: 'heat-1995' }, context).subscribe(({ url }) => log(url));

    remoteTrailers.find({ film: 'alien-1979' }, context).subscribe({ error: ({ code }: TriptychError) => log(code) });
    clock.advance(200);
    expect(lines.toSorted()).toEqual(['ITEM_NOT_FOUND', 'https://example.com/heat.mp4']);
    client.close();
  });

  it('tests with fake services', () => {
    const fakes = new FakeServices();
    fakes.catalog(aFilm('heat-1995')).slow('films', 50).failing('ratings').hanging('bookmarks');

    const film$ = fakes.services.films.lookup({ films: ['heat-1995'] }, fakes.context(300));
    expect(fakes.outcome(film$).tookMs).toBe(50);
    expect(fakes.calls('films.lookup').made).toBe(1);
  });

  it('quotes code that is tested', () => {
    const blocks = [...guide.matchAll(/^```ts\n\/\/ (\S+)\n(.*?)^```$/gms)].map(([, path, code]) => ({
      path: path!,
      code: code!,
    }));
    expect(blocks).toHaveLength([...guide.matchAll(/^```ts$/gm)].length);
    for (const { path, code } of blocks) {
      const indented = (by: number): string => code.replace(/^(?=.)/gm, ' '.repeat(by));
      expect(
        [0, 4].some((by) => textOf(path).includes(indented(by))),
        code,
      ).toBe(true);
    }
  });

  it('shows the commands of the example', () => {
    const [, commands = ''] = /^```sh\n(.*?)^```$/ms.exec(guide) ?? [];
    const lines = commands
      .trimEnd()
      .split('\n')
      .map((line) => line.split('  #', 1)[0]!.trimEnd());
    expect(lines).toHaveLength(3);
    for (const line of lines) expect(textOf('examples/rows-service.ts')).toContain(` *     ${line}`);
  });

  it('lists every service with its methods', () => {
    const rows = [...textOf('docs/extend/services.md').matchAll(/^\| `(\w+)` \| (`\w+`(?:, `\w+`)*) \|/gm)].map(
      ([, name, methods]) => [name, methods!.replaceAll('`', '').split(', ').toSorted()],
    );
    const declared = Object.values(serviceDeclarations).map(({ name, methods }) => [name, Object.keys(methods).toSorted()]);
    expect(rows).toHaveLength(declared.length);
    expect(Object.fromEntries(rows)).toEqual(Object.fromEntries(declared));
  });
});

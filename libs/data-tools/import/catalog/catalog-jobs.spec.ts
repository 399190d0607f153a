import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { checkFilm, editCatalog, type Film } from '@app/films';
import { TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { callContext } from '@app/migration-control';
import { parse } from 'csv-parse/sync';
import * as fc from 'fast-check';
import { defer, lastValueFrom, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { SourceError } from '../sources/source-error.js';
import { FilmBench } from '../testing/film-bench.js';
import { readCatalogFile } from './catalog-file.js';
import { loadSamples, removeFilms } from './catalog-jobs.js';
import { csvLines, jsonLines } from './catalog-text.js';

const numRuns = Number(process.env['FUZZ_RUNS'] ?? 40);
const known = (film: Film): object => Object.fromEntries(Object.entries(film).filter(([, value]) => value !== null));

const MOVIELENS = 'movieId,title,genres\n7,"Thing, The (1982)",Horror|Sci-Fi\n8,Untitled (Draft),(no genres listed)\n';
const IMDB =
  'tconst\ttitleType\tprimaryTitle\tstartYear\truntimeMinutes\tgenres\ntt0000101\tmovie\t"Giliap"\t1975\t\\N\tCrime,Drama\ntt0000102\tshort\t"Open\t\\N\t3\t\\N\n';
const TMDB = {
  page: 1,
  results: [
    {
      id: 11,
      title: 'Ran',
      release_date: '1985-06-01',
      genre_ids: [28, 18],
      poster_path: '/r.jpg',
      vote_average: 8,
      adult: false,
    },
  ],
  total_pages: 1,
};
const TMDB_FIELDS = '--custom genre_ids --custom vote_average --custom adult';
const SHEET =
  'Our films\n\nName;Release Year;Genre;Directed by;Runtime;IMDb Rating;IMDb ID;Shelf;\n Ran ;1.985;Action, Drama;N/A;2h 42m;8,2;89881;007;x\n;;;;;;;;\n';

describe('a catalog file', () => {
  it.each([
    [
      'of MovieLens',
      MOVIELENS,
      '',
      [
        { id: '7', title: 'Thing, The', year: 1982, genre: 'Horror', genres: ['Horror', 'Sci-Fi'] },
        { id: '8', title: 'Untitled (Draft)' },
      ],
    ],
    [
      'of IMDb',
      IMDB,
      '--custom titleType',
      [
        {
          id: 'tt0000101',
          title: '"Giliap"',
          year: 1975,
          genre: 'Crime',
          genres: ['Crime', 'Drama'],
          externalIds: { imdb: 'tt0000101' },
          custom: { titleType: 'movie' },
        },
        {
          id: 'tt0000102',
          title: '"Open',
          runtimeMinutes: 3,
          externalIds: { imdb: 'tt0000102' },
          custom: { titleType: 'short' },
        },
      ],
    ],
    [
      'of IMDb that a spreadsheet has saved',
      '"tconst"\t"title"\t"year"\n"x"\t"A"\t"2.001E+03"\n',
      '',
      [{ id: 'x', title: 'A', year: 2001, externalIds: { imdb: 'x' } }],
    ],
    [
      'of TMDB',
      TMDB,
      TMDB_FIELDS,
      [
        {
          id: '11',
          title: 'Ran',
          year: 1985,
          genre: 'Action',
          genres: ['Action', 'Drama'],
          posterUrl: 'https://image.tmdb.org/t/p/w500/r.jpg',
          externalIds: { tmdb: '11' },
          custom: { release_date: '1985-06-01', genre_ids: [28, 18], vote_average: 8, adult: false },
        },
      ],
    ],
    [
      'of a spreadsheet',
      SHEET,
      "--custom Shelf --custom 'custom.column 9'",
      [
        {
          id: 'ran-1985',
          title: 'Ran',
          year: 1985,
          genre: 'Action',
          genres: ['Action', 'Drama'],
          runtimeMinutes: 162,
          imdbRating: 8.2,
          externalIds: { imdb: 'tt0089881' },
          custom: { Shelf: '007', 'column 9': 'x' },
        },
      ],
    ],
    [
      'with lists as Python prints them',
      `title,genres\n'71,"[{'id': 1, 'name': 'War'}, {'id': 2, 'name': ""Children's""}]"\n`,
      '',
      [{ id: '71', title: "'71", genre: 'War', genres: ['War', "Children's"] }],
    ],
    [
      'with collections of Cassandra and arrays of PostgreSQL',
      `title,genres\nA,"{'Crime', 'War, Cold'}"\nB,['Children''s']\nC,"{Crime,""Film Noir""}"\nD,{}\n`,
      '',
      [
        { id: 'a', title: 'A', genre: 'Crime', genres: ['Crime', 'War, Cold'] },
        { id: 'b', title: 'B', genre: "Children's" },
        { id: 'c', title: 'C', genre: 'Crime', genres: ['Crime', 'Film Noir'] },
        { id: 'd', title: 'D' },
      ],
    ],
    [
      'with nested values',
      '{"m":{"t":300},"directors":[{"name":"A"},"B"],"big":12345678901234567890,"length":"long","poster":"p/1.png","x":1}',
      '--column title=m.t --custom length --custom big --ignore x --ignore m --poster-base https://cdn.example/',
      [
        {
          id: '300',
          title: '300',
          director: 'A, B',
          posterUrl: 'https://cdn.example/p/1.png',
          custom: { big: '12345678901234567890', length: 'long' },
        },
      ],
    ],
    [
      'with remarks above the header, and the header repeated',
      'Name;Our films;\nSaved;2024-01-01;\n;;\nID;Title;Released\na;Ran;31199\nid;title;released\n',
      '',
      [{ id: 'a', title: 'Ran', year: 1985, custom: { Released: '31199' } }],
    ],
    [
      'with columns of the same name',
      'title,note 4,note,note\nA,1,2,3\n',
      "--custom note --custom 'note 4' --custom 'custom.note 4 4'",
      [{ id: 'a', title: 'A', custom: { 'note 4': '1', note: '2', 'note 4 4': '3' } }],
    ],
    [
      'without a header',
      Buffer.from('a1|Léon|1994\n', 'latin1'),
      '--header id,title,year --encoding windows-1252',
      [{ id: 'a1', title: 'Léon', year: 1994 }],
    ],
  ])('%s is read', async (_, content, options, films) => {
    const bench = new FilmBench();
    await bench.importCatalog(content, options);
    expect((await bench.films()).map(known)).toEqual(films);
    expect(await bench.importCatalog(content, options)).toMatchObject({ unchanged: films.length, total: films.length });
  });

  it.each([
    [
      'id,title,year\na,A,1999\nb,,1999\nc d,C,1999\ne,E,soon\n',
      '',
      /^FILE, line 3: no title\nFILE, line 4: the id "c d" is not a valid id.*\nFILE, line 5: year: "soon" is not a year/,
    ],
    ['title,imdb rating\nA,11\n', '', /^FILE, line 2: imdbRating must be a number from 0 to 10, but is 11$/],
    ['title,released\nA,1/2/46\n', '', /line 2: released: "1\/2\/46" has an ambiguous century/],
    ['title,poster\nA,javascript:alert(1)\n', '', /line 2: posterUrl must be an http or https URL/],
    ['id,title\na,A\na,B\n', '', /line 3: line 2 also has the id "a", with different data/],
    ['title,imdb\nA,tt1\nB,1\n', '', /line 3: line 2 also has the imdb id "tt0000001"/],
    [`title,plot\nA,${'x'.repeat(9_000)}\n`, '', /line 2: the film takes \d+ bytes .* --ignore "plot"/],
    [
      `title,externalIds\nA,"{""a"":${'['.repeat(50_000)}${']'.repeat(50_000)}}"\n`,
      '',
      /line 2: "externalIds" must be a JSON object/,
    ],
    ['title,year\nA, B,1999\n', '', /line 2: 3 values, but the header has 2 names/],
    ['A,1999\ntitle,year\nB,1999\n', '', /line 1: "A,1999" looks like data, but is above the header/],
    ['title\nA\n', '--ignore plot', /has no column "plot", which --ignore names/],
    ['title,year\n', '--replace', /has no films: to empty the catalog, use/],
    ['{"movies":[{"title":"A"}],"shows":[{"title":"B"}]}', '--replace', /"shows" is a second array of records/],
    ['{"movies":[{"title":"A"}]', '--replace', /truncated/],
    ['{"title":"Not Found","status":404}', '--replace', /a JSON object with only one film, "Not Found"/],
    [
      '{"id":5,"name":"Mine","items":[{"title":"A"}]}',
      '',
      /line 1: this object may be one film, or a list of the films in "items"/,
    ],
    ['id,title\n1,A\nTitle,ID\nB,2\n', '', /line 3: this looks like a header with a different column order/],
    ['title,year\nA,19955\n', '', /line 2: year: "19955" is not a year/],
    ['[{"title":"A","custom":{"a":{"__proto__":{"b":1}}}}]', '', /line 1: .* no field named __proto__/],
  ])('is rejected with the line and the cause, and changes nothing: %#', async (content, options, message) => {
    const bench = new FilmBench();
    await bench.importCatalog('id,title\nold,Old\n');
    await expect(bench.importCatalog(content, options)).rejects.toThrow(message);
    expect(await bench.ids()).toEqual(['old']);
  });

  it('over the limit is rejected before the rest is read', async () => {
    const file = new FilmBench().file('title\nA\nB\nC\n"never closed');
    await expect(readCatalogFile(file, {}, undefined, { films: 2, bytes: 1_000 })).rejects.toThrow(
      /^\S+ has more than 2 films, which is the limit for a catalog$/,
    );
    await expect(readCatalogFile(file, {}, undefined, { films: 9, bytes: 256 })).rejects.toThrow(
      /^\S+ has more than \S+ MiB of films.*--ignore$/,
    );
  });

  it('can wrap more films than fit into one record or one chunk', async () => {
    const films = Array.from({ length: 300 }, (_, at) => ({ id: `f${at}`, title: 'x', plot: 'x'.repeat(4_000) }));
    const { rows } = await readCatalogFile(new FilmBench().file({ name: 'All', films, more: false }), {});
    expect([rows.length, rows.at(-1)!.line]).toEqual([300, 4 + 299 * 5]);
  });

  it('takes no memory for the columns that are ignored', async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const heapBytes = (): number => (collect(), process.memoryUsage().heapUsed);
    const row = (_: unknown, at: number): Buffer => Buffer.from(`f${at},A title of some length,${'x'.repeat(20_000)}\n`);
    const file = new FilmBench().file(Buffer.concat([Buffer.from('id,title,plot\n'), ...Array.from({ length: 1_000 }, row)]));
    const before = heapBytes();
    const { rows } = await readCatalogFile(file, { ignore: ['plot'] });
    expect(heapBytes() - before).toBeLessThan(10_000_000);
    expect(rows).toHaveLength(1_000);
  });

  it('is read or rejected, however it is damaged', async () => {
    const bench = new FilmBench();
    const samples = fc.constantFrom(
      MOVIELENS,
      IMDB,
      SHEET,
      JSON.stringify(TMDB),
      '[{"title":"A","custom":{"a":1},"external_ids":{"imdb_id":"tt1"},"genres":[{"name":"X"}]}]',
    );
    const junk = fc.constantFrom('', '"', ',', '\t', '\n', '{', '}', '[', ']', 'null', '\\', "'", '1e999', '\0', '__proto__');
    const runs = fc.property(samples, fc.nat(400), fc.nat(12), junk, async (text, at, length, inserted) => {
      const damaged = text.slice(0, at % text.length) + inserted + text.slice((at % text.length) + length);
      await bench.importCatalog(damaged, '--dry-run').catch((error: unknown) => expect(error).toBeInstanceOf(SourceError));
    });
    await fc.assert(runs, { seed: 32, numRuns: 2 * numRuns });
  });
});

describe('an import', () => {
  it("adds IMDb's ratings to the films of IMDb", async () => {
    const bench = new FilmBench();
    await bench.importCatalog(IMDB, '--ignore titleType');
    expect(await bench.importCatalog('tconst\taverageRating\tnumVotes\ntt0000102\t6.5\t1200\n')).toMatchObject({ changed: 1 });
    expect((await bench.films())[1]).toMatchObject({ title: '"Open', imdbRating: 6.5, imdbVotes: 1200 });
  });

  it("does not take another source's average rating for IMDb's, or IMDb's ids of people for names", async () => {
    const bench = new FilmBench();
    await bench.importCatalog('id,title,averageRating\ntt0000101,A,4.5\n', '--custom averageRating');
    await expect(bench.importCatalog('tconst\tdirectors\ntt0000101\tnm0000007,nm0000008\n')).rejects.toThrow(
      'directors: "nm0000007,nm0000008" has IMDb ids instead of names',
    );
    expect(await bench.films()).toMatchObject([{ imdbRating: null, director: null, custom: { averageRating: '4.5' } }]);
  });

  it('reads a runtime or an IMDb rating of 0 as unknown', async () => {
    const bench = new FilmBench();
    await bench.importCatalog([{ ...TMDB.results[0], runtime: 0, imdb_rating: 0, tomatometer: 0 }], TMDB_FIELDS);
    expect(await bench.films()).toMatchObject([{ runtimeMinutes: null, imdbRating: null, rottenTomatoes: 0 }]);
  });

  it('changes only the columns that the file has, and --replace makes the catalog equal to the file', async () => {
    const bench = new FilmBench();
    await bench.importCatalog(
      'id,title,year,director,shelf,box\na,A,1990,X,1,2\nb,B,1991,,,\nc,C,1992,,,\n',
      '--custom shelf --custom box',
    );
    const update = 'id,title,director,shelf\na,A,,\nb,B,,\nd,D,,\n';
    expect(await bench.importCatalog(update, '--dry-run')).toMatchObject({
      added: 1,
      changed: 1,
      unchanged: 1,
      removed: 0,
      total: 4,
    });
    expect(await bench.ids()).toEqual(['a', 'b', 'c']);
    await bench.importCatalog(update);
    expect(known((await bench.films())[0]!)).toEqual({ id: 'a', title: 'A', year: 1990, custom: { box: '2' } });
    expect(await bench.importCatalog(update, '--replace')).toMatchObject({ changed: 2, ids: { removed: ['c'] } });
    expect((await bench.films()).map(known)).toEqual(['a', 'b', 'd'].map((id) => ({ id, title: id.toUpperCase() })));
  });

  it.each(['list', 'writeAll'] as const)('waits while the client reconnects before a call of %s', async (method) => {
    const bench = new FilmBench();
    const { clock, store } = bench;
    let reconnectedMs: number | undefined;
    const call = (request: never, context: never) =>
      defer(() =>
        clock.monotonicMs() < (reconnectedMs ??= clock.monotonicMs() + 1_000)
          ? throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'disconnected'))
          : store[method](request, context),
      );
    const target = new Proxy(store, {
      get: (_, name: Exclude<keyof ListStore, 'retention' | 'ownerIndex' | 'hints'>) =>
        name === method ? call : store[name]?.bind(store),
    });
    bench.ports = { ...bench.ports, target };
    let isOver = false;
    const outcome = bench
      .importCatalog('title\nRan\n')
      .catch(String)
      .finally(() => (isOver = true));
    for (; !isOver; await setImmediate()) if (reconnectedMs !== undefined) clock.advance(100);
    expect(await outcome).toMatchObject({ added: 1 });
  });

  it('that fails at any write is completed by running it again', async () => {
    const file = 'title,year,director,genre\nCrash,2004,A,Drama\nCrash,2004,B,War\n乱,1985,,Drama\n';
    const prepared = async (): Promise<FilmBench> => {
      const bench = new FilmBench();
      await bench.importCatalog('title,genre\nOld,Drama\n');
      return bench;
    };
    const whole = await prepared();
    await whole.importCatalog(file, '--replace');
    let failures = 0;
    for (let hasFailed = true; hasFailed; failures++) {
      const bench = await prepared();
      let writesLeft = failures;
      const target = new Proxy(bench.store, {
        get: (store, name: Exclude<keyof ListStore, 'retention' | 'ownerIndex' | 'hints'>) =>
          /^(write|addAll|clear)/.test(name) && writesLeft-- <= 0
            ? () => throwError(() => new TriptychError('STORE_VALUE_TOO_LARGE', 'injected'))
            : store[name]?.bind(store),
      });
      bench.ports = { ...bench.ports, target };
      hasFailed = await bench.importCatalog(file, '--replace').then(
        () => false,
        (error: Error) => (expect(error.message).toMatch(/Run the command again/), true),
      );
      bench.ports = { ...bench.ports, target: bench.store };
      await bench.importCatalog(file, '--replace');
      expect(new Set(await bench.films())).toEqual(new Set(await whole.films()));
    }
    expect(failures).toBeGreaterThan(2);
  });
});

describe('a field that is new to the catalog', () => {
  const customOf = async (bench: FilmBench): Promise<unknown[]> => (await bench.films()).map(({ custom }) => custom);
  /** Returns the options that the error message gives for publishing the fields, and for leaving them out. */
  const remedies = (bench: FilmBench, file: string): Promise<string[]> =>
    bench.importCatalog(file).then(
      () => [],
      ({ message }: Error) => Array.from(message.matchAll(/, add (.*)/g), ([, options]) => options!),
    );

  it('is published only if it is named, and then needs no option', async () => {
    const bench = new FilmBench();
    const file = 'id,title,shelf,license_fee,unused\na,A,B12,900,\n';
    expect(await remedies(bench, file)).toEqual(['--custom shelf --custom license_fee', '--ignore shelf --ignore license_fee']);
    await expect(bench.importCatalog(file, '--custom shelf --replace')).rejects.toThrow('1 field that the catalog does not have');
    expect(await bench.ids()).toEqual([]);
    await bench.importCatalog(file, '--custom shelf --ignore license_fee');
    await bench.importCatalog('id,title,shelf\nb,B,C3\n');
    expect(await customOf(bench)).toEqual([{ shelf: 'B12' }, { shelf: 'C3' }]);
  });

  it.each(['csv', 'json'] as const)('is named in a %s export as the message says', async (format) => {
    const custom = { title: 'other', year: 7, 'list price': '9', audio: ['en'], '€': 1 };
    const [original, published, omitted] = [new FilmBench(), new FilmBench(), new FilmBench()];
    const put = [checkFilm({ id: 'a', title: 'A', year: 1999, custom }).film!];
    await lastValueFrom(editCatalog(original.store, { put }, () => callContext(original.clock)));
    const file = await original.exported(format);
    const [publish, omit] = await remedies(published, file);
    await published.importCatalog(file, publish);
    expect(await published.films()).toEqual(put);
    await omitted.importCatalog(file, omit);
    expect((await omitted.films()).map(known)).toEqual([{ id: 'a', title: 'A', year: 1999 }]);
  });
});

describe('films without ids', () => {
  const idsByDirector = async (bench: FilmBench): Promise<object> =>
    Object.fromEntries((await bench.films()).map(({ director, id }) => [director, id]));

  it('get different ids if they differ, whatever the order of the rows', async () => {
    const rows = ['Crash,2004,A', 'Crash,2004,B', 'Crash,1996,C', '乱,1985,D', '影武者,1985,E'];
    const [first, second] = [new FilmBench(), new FilmBench()];
    await first.importCatalog(['title,year,director', ...rows, rows[0], ''].join('\n'));
    await second.importCatalog(['title,year,director', ...rows.toReversed(), ''].join('\n'));
    expect(await first.ids()).toHaveLength(5);
    expect(await idsByDirector(second)).toEqual(await idsByDirector(first));
  });

  it('keep the ids that the catalog has for them', async () => {
    const bench = new FilmBench();
    await bench.importCatalog(
      'id,title,year,director,imdb\n1,Crash,2004,Ann Lee,\n2,"Thing, The",1982,,\n3,Ran,1985,,tt1\nheat-1995,Heat,1995,,tt2\n',
    );
    await bench.importCatalog(
      'title,year,director,imdb,runtime\nCrash,2004,Bob,,90\nCRASH,2004,Ann Lee,,95\nThe Thing,1982,Cy,,109\nChaos,1986,Di,tt1,160\nHeat,1995,Ed,tt3,80\n',
    );
    const hashed = expect.stringMatching(/^heat-1995~[0-9a-f]{8}$/);
    expect(await idsByDirector(bench)).toEqual({
      'Ann Lee': '1',
      Cy: '2',
      Di: '3',
      null: 'heat-1995',
      Bob: expect.stringMatching(/^crash-2004~/),
      Ed: hashed,
    });
  });

  it.each([
    ['same', ['crash-2004']],
    ['different', ['crash-2004', expect.stringMatching(/^crash-2004~/)]],
  ])('are rejected if they may or may not be a stored film, unless --namesakes is %s', async (choice, ids) => {
    const bench = new FilmBench();
    await bench.importCatalog('title,year,director\nCrash,2004,Ann Lee\n');
    const file = 'title,year,director\nCrash,2004,Bob Roy\n';
    await expect(bench.importCatalog(file)).rejects.toThrow(
      /line 2: "Crash" by "Bob Roy" has the title and year of crash-2004 by "Ann Lee"/,
    );
    await bench.importCatalog(file, `--namesakes ${choice}`);
    expect(await bench.importCatalog(file)).toMatchObject({ unchanged: 1 });
    expect(await bench.ids()).toEqual(ids);
  });
});

describe('an export', () => {
  const units = [
    'a',
    '0',
    '7',
    '.',
    ' ',
    "'",
    '"',
    '\\',
    ',',
    ';',
    '|',
    '\t',
    '\n',
    '\r',
    '=',
    '-',
    '@',
    '[',
    ']',
    '乱',
    '\u200B',
    'N/A',
    '\\N',
    '(1999)',
    'May',
    'title',
  ];
  const text = fc.string({ unit: fc.constantFrom(...units), minLength: 1, maxLength: 4 });
  const key = fc.oneof(text, fc.constantFrom('title', 'id', 'year', 'constructor', 'genre_ids', 'poster_path'));
  const number = (max: number) => fc.oneof(fc.double({ min: 0, max, noNaN: true }), fc.constant(1.234));
  const film = fc
    .record(
      {
        id: fc.constantFrom('a', '007', '1.0', 'null', '-', '1e5', 'tt0000001', '12345678901234567890', 'id'),
        title: text,
        year: fc.integer({ min: 1800, max: 2200 }),
        genres: fc.array(
          text.map((name) => `${name}a`),
          { maxLength: 3 },
        ),
        director: text,
        runtimeMinutes: number(2_000),
        imdbRating: number(10),
        imdbVotes: fc.nat(2_000_000_000),
        rottenTomatoes: number(100),
        posterUrl: text.map((path) => `https://cdn.example/${path.replaceAll(/\s/g, '')}`),
        externalIds: fc.dictionary(fc.constantFrom('imdb', 'tmdb', 'shop_id', 'a.b', 'x-'), text, { maxKeys: 2 }),
        custom: fc.dictionary(key, fc.oneof(text, fc.jsonValue({ maxDepth: 2 })), { maxKeys: 3 }),
      },
      { requiredKeys: ['id', 'title'] },
    )
    .map((input) => checkFilm(JSON.parse(JSON.stringify(input))).film)
    .filter((valid) => valid !== undefined);
  const catalogs = fc.uniqueArray(film, { minLength: 1, maxLength: 5, selector: ({ id }) => id });

  it.each([
    ['CSV', csvLines],
    ['JSON', jsonLines],
  ])('as %s is read back exactly', async (_, linesOf) => {
    const bench = new FilmBench();
    const runs = fc.property(catalogs, async (films) => {
      const { rows } = await readCatalogFile(bench.file([...linesOf(films)].join('\r\n')), {});
      expect(rows.map((row) => row.film)).toEqual(films);
    });
    await fc.assert(runs, { seed: 33, numRuns });
  });

  it('has no cell that a spreadsheet runs as a formula', async () => {
    const runs = fc.property(catalogs, (films) => {
      const cells = parse([...csvLines(films)].join('\r\n'), { record_delimiter: '\r\n' }).flat();
      expect(cells.filter((cell) => /^[=+\-@\t\r]/.test(cell))).toEqual([]);
    });
    await fc.assert(runs, { seed: 34, numRuns });
  });

  it('marks the text that a spreadsheet would convert', () => {
    const titles = ['007', '9/11', '3:10', 'May 1', 'TRUE', '1e5', '300', "'71", 'Mayhem'];
    const lines = [...csvLines(titles.map((title) => checkFilm({ id: 'a', title }).film!))].slice(1);
    expect(lines.map((line) => line.split(',')[1])).toEqual([
      "'007",
      "'9/11",
      "'3:10",
      "'May 1",
      "'TRUE",
      "'1e5",
      '300',
      "'71",
      'Mayhem',
    ]);
  });

  it('of the sample films changes nothing when it is imported', async () => {
    const bench = new FilmBench();
    const { total } = await loadSamples({}, bench.ports);
    expect(total).toBeGreaterThan(3_000);
    expect(await bench.importCatalog(await bench.exported('csv'), '--replace')).toMatchObject({ unchanged: total, total });
  });

  it('changes nothing if only the order of custom fields differs', async () => {
    const bench = new FilmBench();
    const put = [checkFilm({ id: 'a', title: 'A', custom: { z: 1, a: 'x' } }).film!];
    await lastValueFrom(editCatalog(bench.store, { put }, () => callContext(bench.clock)));
    expect(await bench.importCatalog(await bench.exported('json'))).toMatchObject({ unchanged: 1 });
  });
});

it.each([
  ['ids', 'a\r\n\r\n007\r\nx\r\n'],
  ['an id column', "title;ID\nA;a\nB;'007\nX;x\n"],
  ['objects', '[{"id":"a"},{"id":"007"},{"id":"x"}]'],
])('a removal reads a file with %s, and says what becomes of lists', async (_, content) => {
  const bench = new FilmBench();
  await bench.importCatalog('id,title\na,A\n007,B\nc,C\nd,D\n');
  const { ids } = await removeFilms({ ids: ['c', 'a'], file: bench.file(content) }, {}, bench.ports);
  expect([ids.removed.toSorted(), ids.absent, await bench.ids()]).toEqual([['007', 'a', 'c'], ['x'], ['d']]);
  expect(bench.said).toContainEqual(expect.stringMatching(/^Users' lists keep a removed film/));
  expect(await removeFilms('all', {}, bench.ports)).toMatchObject({ removed: 1, total: 0 });
});

describe('an import into a filled catalog', () => {
  const warnings = ({ said }: FilmBench): string[] => said.filter((line) => line.startsWith('warning: '));

  it.each([
    ['id,Fee\na,\n', ''],
    ['id,title,Fee\na,A,900\n', '--ignore fee --replace'],
  ])('warns that an ignored column is still stored, and its advice works: %#', async (content, options) => {
    const bench = new FilmBench();
    await bench.importCatalog('id,title,Fee\na,A,900\n', '--custom fee');
    expect(bench.said).toContain('custom fields, which devices can read: "Fee"');
    await bench.importCatalog('id,title,Fee\na,A,900\n', '--ignore fee');
    expect(warnings(bench)).toEqual([expect.stringContaining('devices can still read "fee" in 1 film')]);
    await bench.importCatalog(content, options);
    expect([warnings(bench), (await bench.films()).map(known)]).toEqual([[], [{ id: 'a', title: 'A' }]]);
  });

  it('needs no titles to update films', async () => {
    const bench = new FilmBench();
    await bench.importCatalog('id,title,year\na,A,1999\n');
    const posters = 'Posters\nid,poster\na,https://example.com/a.jpg\n';
    await expect(bench.importCatalog(`${posters}b,\n`)).rejects.toThrow(/^FILE, line 4: no title, .* no film with the id "b"/);
    await expect(bench.importCatalog(posters, '--replace')).rejects.toThrow(/line 3: no title, and --replace needs whole films/);
    await bench.importCatalog(posters);
    await bench.importCatalog([{ id: 'a', director: 'D' }]);
    expect((await bench.films()).map(known)).toEqual([
      { id: 'a', title: 'A', year: 1999, director: 'D', posterUrl: 'https://example.com/a.jpg' },
    ]);
  });

  it('warns about an external id that another film has', async () => {
    const bench = new FilmBench();
    for (const _ of ['added', 'unchanged']) await bench.importCatalog('id,title,imdb\na,A,tt0000001\n');
    expect(warnings(bench)).toEqual([]);
    await bench.importCatalog('id,title,imdb\nb,B,1\nc,C,2\nd,D,2\n');
    expect(warnings(bench)).toEqual([
      'warning: FILE, line 2: b has the same "imdb" id as a, "tt0000001"',
      'warning: FILE, line 4: d has the same "imdb" id as c, "tt0000002"',
    ]);
  });
});

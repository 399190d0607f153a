import { readFileSync } from 'node:fs';
import { readFilms } from '@app/films';
import { callContext } from '@app/migration-control';
import { eraseUser } from '@app/privacy';
import { encodeAddedFrom } from '@app/films/services';
import { SeededRandom } from '@app/time';
import * as fc from 'fast-check';
import { lastValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { SourceError } from '../sources/source-error.js';
import { FilmBench } from '../testing/film-bench.js';
import { importedFile } from '../testing/imported.js';
import { FilmFinder } from './film-finder.js';
import type { Description } from './personal-list.js';

const CATALOG = `id,title,year,imdb id,tmdb id,type,original title
ran,Ran,1985,tt0089881,11645,,
brazil,Brazil,1985,,,,
matrix,"Matrix, The",1999,,,,
amelie,Amélie,2001,,,,Le Fabuleux Destin d'Amélie Poulain
solaris-72,Solaris,1972,,,,
solaris-02,Solaris,2002,,,,
fargo,Fargo,1996,,275,,
fargo-tv,Fargo,2014,,60622,TV Series,
`;

async function withCatalog(): Promise<FilmBench> {
  const bench = new FilmBench();
  await bench.importCatalog(CATALOG, '--custom type --custom originalTitle');
  return bench;
}

const IMDB_LIST = `Position,Const,Created,Modified,Description,Title,Original Title,URL,Title Type,IMDb Rating,Runtime (mins),Year,Genres,Num Votes,Release Date,Directors,Your Rating,Date Rated
2,tt0089881,2023-03-01,2023-04-01,,Chaos,Chaos,https://www.imdb.com/title/tt0089881/,Movie,8.2,160,1985,"Action, Drama",1,1985-06-01,Akira Kurosawa,8,2023-05-01
1,tt0133093,2023-03-02,2023-03-02,,The Matrix,The Matrix,https://www.imdb.com/title/tt0133093/,Movie,8.7,136,1999,Action,1,1999-03-31,,,
`;
const IMDB_RATINGS = `Const,Your Rating,Date Rated,Title,URL,Title Type,Year,Release Date
tt0089881,9,2023-05-01,Ran,,Movie,1985,1985-06-01
tt0088846,6,2022-05-01,Brazil,,Movie,1985,1985-02-20
`;
const LETTERBOXD_LIST = `Letterboxd list export v7
Date,Name,Tags,URL,Description
2023-02-01,Film,,https://boxd.it/x1,"Two

paragraphs"

Position,Name,Year,URL,Description
1,Solaris,2002,https://boxd.it/x2,
2,Brazil,1985,https://boxd.it/x3,
`;
const NETFLIX = `Profile Name,Title Name,Country,Utc Title Add Date
Kids,Ran,France,2023-01-09
Ann,Brazil,France,2023-01-08
Ann,Solaris,France,2023-01-07
Ann,The Matrix,France,2023-01-06
`;
const NETFLIX_RATINGS = `Profile Name,Title Name,Rating Type,Star Value,Thumbs Value,Device Model,Event Utc Ts,Region View Date
Ann,Ran,thumb,0,3,TV,2023-01-09 10:00:00,
Ann,Brazil,star,2,0,TV,2015-01-09 10:00:00,
Ann,The Matrix,thumb,0,0,TV,2023-01-10 10:00:00,
`;
const PLEX = `title,year,type,ratingKey,rating,audienceRating,userRating,addedAt,lastRatedAt
Ran,1985,movie,11,9.6,9.5,4.0,2021-01-01,2023-03-04
Brazil,1985,movie,12,9.8,9.0,,2021-01-02,
`;
const SCORES = 'Score,Film Name,Year,Date Rated\n20,Ran,1985,2023-01-05\n';
const NETFLIX_VIEWING = `Profile Name,Start Time,Duration,Attributes,Title,Supplemental Video Type,Device Type
Ann,2023-01-03 20:00:00,00:00:31,,Ran,TRAILER,TV
Ann,2023-01-02 20:00:00,00:00:04,Autoplayed: user action: None; ,The Matrix,,TV
Ann,2023-01-01 20:00:00,02:10:00,,Brazil,,TV
`;
const jellyfin = (Name: string, ProductionYear: number, Type: string, ProviderIds = {}): object => ({
  ...{ Name, ProductionYear, ProviderIds, Type },
  MediaType: 'Video',
  CommunityRating: 8,
});
const trakt = (type: string, title: string, year: number, ids: object, rest: object): object => ({
  id: 7,
  type,
  [type]: { title, year, ids: { trakt: 5, ...ids } },
  ...rest,
});

describe('an export is read as it is', () => {
  it.each([
    ['an IMDb list', IMDB_LIST, '', 'favorites', ['matrix 2023-03-02', 'ran 2023-03-01']],
    ['the ratings in an IMDb list', IMDB_LIST, '--table ratings', 'ratings', ['ran 2023-05-01 4']],
    ['IMDb ratings', IMDB_RATINGS, '--round up', 'ratings', ['brazil 2022-05-01 3', 'ran 2023-05-01 5']],
    [
      'a Letterboxd watchlist',
      'Date,Name,Year,Letterboxd URI\n2023-02-02,Ran,1985,https://boxd.it/a\n2023-02-01,AMELIE,2001,https://boxd.it/b\n',
      '',
      'favorites',
      ['ran 2023-02-02', 'amelie 2023-02-01'],
    ],
    [
      'Letterboxd ratings',
      'Date,Name,Year,Letterboxd URI,Rating\n2023-02-01,Ran,1985,,0.5\n2023-02-02,Brazil,1985,,4.5\n',
      '--round down',
      'ratings',
      ['ran 2023-02-01 1', 'brazil 2023-02-02 4'],
    ],
    [
      "Letterboxd's import format",
      'Title,Year,imdbID,Rating10\nRan,1985,0,4\n',
      '--table ratings --undated 2023-02-01',
      'ratings',
      ['ran 2023-02-01 2'],
    ],
    ['a Letterboxd list', LETTERBOXD_LIST, '--undated 2023-02-01', 'favorites', ['solaris-02 2023-02-01', 'brazil 2023-02-01']],
    ["Netflix's My List", NETFLIX, '', 'favorites', ['brazil 2023-01-08', 'matrix 2023-01-06']],
    ['another Netflix profile', NETFLIX, '--profile kids', 'favorites', ['ran 2023-01-09']],
    [
      'Netflix ratings',
      NETFLIX_RATINGS,
      '--thumbs 1,4,5',
      'ratings',
      ['brazil 2015-01-09T10:00:00Z 2', 'ran 2023-01-09T10:00:00Z 5'],
    ],
    [
      'a Trakt watchlist',
      [
        trakt('show', 'Fargo', 2014, { tmdb: 275 }, { rank: 3, listed_at: '2023-01-03' }),
        trakt('movie', 'Brazil', 1985, { imdb: null }, { rank: 2, listed_at: '2023-01-01T10:00:00.000Z' }),
        trakt('movie', 'Other', 1985, { tmdb: 11645 }, { rank: 1, listed_at: '2023-01-02' }),
      ],
      '',
      'favorites',
      ['ran 2023-01-02', 'brazil 2023-01-01T10:00:00Z'],
    ],
    [
      'Trakt ratings',
      [trakt('show', 'Fargo', 2014, {}, { rating: 10, rated_at: '2023-01-03' })],
      '',
      'ratings',
      ['fargo-tv 2023-01-03 5'],
    ],
    ['Plex ratings', PLEX, '--table ratings', 'ratings', ['ran 2023-03-04 2']],
    [
      'Plex ratings as JSON, where a film that the person has not rated lacks the key',
      [
        { ratingKey: '12', title: 'Brazil', year: 1985, rating: 10 },
        { ratingKey: '11', title: 'Chaos', Guid: [{ id: 'tvdb://5' }, { id: 'imdb://tt0089881' }], rating: 10, userRating: 2 },
      ],
      '--table ratings --undated 2023-02-01',
      'ratings',
      ['ran 2023-02-01 1'],
    ],
    [
      'Jellyfin items',
      {
        Items: [
          jellyfin('Chaos', 1985, 'Movie', { Imdb: 'tt0089881' }),
          jellyfin('Brazil', 1985, 'Episode'),
          jellyfin('Solaris', 1972, 'Trailer'),
          jellyfin('Solaris', 2002, 'Recording'),
        ],
      },
      '--undated 2023-02-01',
      'favorites',
      ['ran 2023-02-01'],
    ],
    ['scores out of 100', SCORES, '--scale 100', 'ratings', ['ran 2023-01-05 1']],
    ["Netflix's viewing activity", NETFLIX_VIEWING, '--column date=starttime', 'favorites', ['brazil 2023-01-01T20:00:00Z']],
    [
      "one's own rating among those of others",
      'title,IMDb Rating,Critic Score,Rating,Rating Date\nRan,8,97,2,2023-01-05\n',
      '--table ratings --column date=ratingdate',
      'ratings',
      ['ran 2023-01-05 2'],
    ],
    [
      'a rating that is chosen among several',
      'title,rating,userrating\nRan,5,2\n',
      '--column stars=userrating --undated 2023-02-01',
      'ratings',
      ['ran 2023-02-01 2'],
    ],
    [
      'a chosen rating that some objects lack',
      [
        { title: 'Ran', myRating: 5, rating: 3 },
        { title: 'Brazil', rating: 4 },
      ],
      '--column stars=myRating --undated 2023-02-01',
      'ratings',
      ['ran 2023-02-01 5'],
    ],
    [
      'favorites with several ratings',
      'title,rating,userrating\nRan,5,2\n',
      '--table favorites --undated 2023-02-01',
      'favorites',
      ['ran 2023-02-01'],
    ],
    [
      'nested JSON',
      { items: [{ a: { names: ['Ran'], y: 1985 }, m: { on: '2023-01-03' } }] },
      '--column title=a.names.0 --column year=a.y --column date=m.on',
      'favorites',
      ['ran 2023-01-03'],
    ],
    [
      "a spreadsheet of one's own",
      'My films\n\nFilm;Added\nSolaris (1972);31.01.2023\nbrazil;01.02.2023\n',
      '',
      'favorites',
      ['solaris-72 2023-01-31', 'brazil 2023-02-01'],
    ],
  ])('%s', async (_, content, options, table, expected) => {
    const bench = await withCatalog();
    expect(await bench.importList(content, options)).toMatchObject({ table, added: expected.length });
    expect(await bench.list(table)).toEqual(expected);
  });

  it.each([
    [IMDB_RATINGS, '', /^FILE, line 2: stars: "9" out of 10 .*: add --round up or --round down to round 4.5 stars$/],
    ['title,rating\nRan,8\n', '--table ratings', /line 2: .*add --scale 10/],
    ['title,rating\nRan,4\n', '', /choose with --table ratings or --table favorites/],
    [
      'title,rating,userrating\nRan,5,2\n',
      '--table ratings',
      /"rating" and "userrating" could both be the stars: choose one with/,
    ],
    [
      '[{"title":"Ran","myRating":5,"rating":3},{"title":"Brazil","rating":4}]',
      '--table ratings',
      /"myRating" and "rating" could both be/,
    ],
    ['title,Rating,Ann Score\nRan,5,2\n', '--table ratings', /"Rating" and "Ann Score" could both be the stars/],
    [PLEX, '', /choose with --table ratings or --table favorites/],
    [SCORES, '', /choose with --table ratings or --table favorites/],
    [SCORES, '--table ratings', /line 2: .*add --scale 100/],
    [NETFLIX_RATINGS, '', /line 2: the rating is in thumbs: .* --thumbs 1,4,5/],
    [NETFLIX, '--user u17', /several profiles: choose one of "Kids" \(1 row\), "Ann" \(3 rows\) with --profile/],
    [NETFLIX, '--profile Bob', /has no profile "Bob"/],
    ['title,year,date\nRan,1985,01/02/2023\n', '', /choose with --dates day-first or --dates month-first/],
    ['title,year,seen\nRan,1985,2023-01-02\n', '', /the column "seen" has dates/],
    [
      'title,year\nRan,1985\n,1999\nBrazil,85\n',
      '',
      /^FILE, line 3: the row has neither a title nor an id\nFILE, line 4: "85" has an ambiguous century/,
    ],
  ])('or rejected with the cause, and nothing is written: %#', async (content, options, message) => {
    const bench = await withCatalog();
    await expect(bench.importList(content, options)).rejects.toThrow(message);
    expect([...(await bench.list()), ...(await bench.list('ratings'))]).toEqual([]);
  });

  it('or rejected, however it is damaged', async () => {
    const bench = await withCatalog();
    const samples = fc.constantFrom(
      IMDB_LIST,
      LETTERBOXD_LIST,
      NETFLIX_RATINGS,
      JSON.stringify([trakt('movie', 'Ran', 1985, {}, { rank: 1 })]),
    );
    const junk = fc.constantFrom('', '"', ',', '\n', '{', '[', ']', 'null', '\\', '-1', '(', '1e999', '\0');
    const runs = fc.property(samples, fc.nat(400), fc.nat(12), junk, async (text, at, length, inserted) => {
      const damaged = text.slice(0, at % text.length) + inserted + text.slice((at % text.length) + length);
      await bench.importList(damaged, '--dry-run').catch((error: unknown) => expect(error).toBeInstanceOf(SourceError));
    });
    await fc.assert(runs, { seed: 31, numRuns: Number(process.env['FUZZ_RUNS'] ?? 60) });
  });
});

it('half stars and scales of ten also convert in a file of many users', async () => {
  const file = 'user,film,rating,date\nann,a,7,2023-01-01\nbob,a,1,2023-01-01\n';
  expect((await importedFile(file, '--table ratings --scale 10 --round nearest')).lists).toEqual({
    ann: ['a 2023-01-01 4'],
    bob: ['a 2023-01-01 1'],
  });
});

it('a file of many users is rejected if two columns could hold the rating', async () => {
  const file = 'user,film,rating,user_rating,date\nann,a,5,2,2023-01-01\n';
  await expect(importedFile(file, '--table ratings')).rejects.toThrow('"rating" and "user_rating" could both be the stars');
  expect((await importedFile(file, '--table ratings --column stars=user_rating')).lists).toEqual({ ann: ['a 2023-01-01 2'] });
});

it('an episode in the catalog is not a film, although its media type is video', async () => {
  const bench = new FilmBench();
  await bench.importCatalog(
    'id,title,year,MediaType,Type\nepisode,Ran,1985,Video,Episode\nfilm,Ran,1985,Video,Movie\n',
    '--custom MediaType --custom Type',
  );
  await bench.importList('title,year,type\nRan,1985,movie\n', '--undated 2023-01-01');
  expect(await bench.list()).toEqual(['film 2023-01-01']);
});

describe('among the sample films', () => {
  const finder = new FilmFinder(readFilms());
  const find = (title: string, year: number | null, rest: Partial<Description> = {}): string => {
    const finding = finder.find({
      film: '',
      isChosen: false,
      title,
      originalTitle: '',
      year,
      kind: null,
      externalIds: {},
      ...rest,
    });
    return finding.status === 'found' ? finding.film.id : [finding.status, ...finding.candidates.map(({ id }) => id)].join(' ');
  };

  it.each([
    ['Matrix, The', 1999, 'the-matrix-1999'],
    ['Das Boot', 1982, 'boot-das-1982'],
    ['Star Wars: Episode V – The Empire Strikes Back', 1980, 'star-wars-ep-v-the-empire-strikes-back-1980'],
    ['Y tu mamá también', 2002, 'y-tu-mama-tambien-and-your-mother-too-2002'],
    ['King Kong', 1933, 'king-kong-1933-1933'],
    ['ocean’s eleven', 2001, 'oceans-eleven-2001'],
    ['Heat', null, 'heat-1995'],
    ['King Kong', null, 'ambiguous king-kong-1933-1933 king-kong-1976 king-kong-2005'],
    ['Heat', 1996, 'missing heat-1995'],
    ['Matrix', 1999, 'missing the-matrix-1999'],
  ])('%s (%s) is %s', (title, year, expected) =>
    expect(find(title, year).split(' ').toSorted()).toEqual(expected.split(' ').toSorted()),
  );

  it('a series is never a film', () => expect(find('Heat', 1995, { kind: 'series' })).toBe('missing heat-1995'));
  it('the original title counts', () => expect(find('Hitze', 1995, { originalTitle: 'Heat' })).toBe('heat-1995'));

  it('every film is found by its own title and year, or is among the candidates', () => {
    const others = readFilms().filter(({ id, title, year }) => find(title, year) !== id);
    for (const { id, title, year } of others) expect(find(title, year)).toMatch(new RegExp(`^ambiguous.* ${id}( |$)`));
    expect(others.length).toBeLessThan(5);
  });
});

it("never takes another catalog's id, or a title, for an id of this catalog", async () => {
  const bench = new FilmBench();
  await bench.importCatalog('id,title,year\n1,Ran,1985\n300,Brazil,1985\n7,300,2007\n8,Solaris,1972\n9,Solaris,2002\n');
  await bench.importList('movie_id,title\n300,Ran (1985)\n9,Solaris\n1,Heat\n', '--undated 2023-01-01');
  await bench.importList('film,year\n300,2007\n', '--undated 2023-01-01');
  expect(await bench.list()).toEqual(['1 2023-01-01', '9 2023-01-01', '7 2023-01-01']);
});

it("never takes another catalog's id if the row names another film", async () => {
  const bench = new FilmBench();
  await bench.importCatalog('id,title,imdb\n1,Ran,tt11\n2,Brazil,\n3,Solaris,tt33\n4,Fargo,\n');
  await bench.importList(
    'movieId,imdbId,original title\n1,99,\n2,33,\n4,,Heat\n',
    `--undated 2023-01-01 --report ${bench.pathOf('r')}`,
  );
  await bench.importList(readFileSync(bench.pathOf('r')));
  expect(await bench.list()).toEqual(['3 2023-01-01']);
});

describe('the type of an entry', () => {
  const kindsOf = async (types: string): Promise<unknown[]> => {
    const rows = types.split('|').map((type) => `Brazil,1985,${type}\n`);
    const { missing } = await (await withCatalog()).importList(`title,year,title type\n${rows.join('')}`);
    return rows.map((_, at) => missing.find(({ line }) => line === at + 2)?.kind ?? 'film');
  };

  it.each([
    [
      'film',
      'Movie|Video|Film|Spielfilm|Fernsehfilm|Película|Cortometraje|Vídeo|Téléfilm|Court-métrage|Curta|Especial de TV|फ़िल्म',
    ],
    ['series', 'TV Mini Series|Fernsehserie|Miniserie|Serie de TV|Série télévisée|Minissérie de televisão|टीवी सीरीज़'],
    ['other', 'Fernsehepisode|Episodio de TV|Épisode télévisé|Podcast-Serie|Staffel|Temporada|टीवी एपिसोड'],
    ['other', 'Video Game|Videospiel|Videojuego|Jeu vidéo|Videogioco|Music Video|Musikvideo|Vídeo musical|Videoclipe'],
    ['unknown', 'Сериал|Videopeli|Hörspiel'],
  ])('is %s for %s', async (kind, types) => expect(await kindsOf(types)).toEqual(types.split('|').map(() => kind)));

  it('matches only by id if it is unknown, also when the report is imported', async () => {
    const bench = await withCatalog();
    // TMDB's id 275 is a film, and also an unrelated series.
    const list = 'title,year,type,imdb,tmdb\nRan,1985,Фильм,tt0089881,\nBrazil,1985,Сериал,,\nOther,1985,Сериал,,275\n';
    await bench.importList(list, `--undated 2023-01-01 --report ${bench.pathOf('r')}`);
    expect(bench.said).toContain(
      'line 3: "Brazil" (1985) has an unknown type, so it can match only by id; similar: brazil ("Brazil", 1985)',
    );
    await bench.importList(readFileSync(bench.pathOf('r')));
    expect(await bench.list()).toEqual(['ran 2023-01-01']);
  });
});

describe('films that are not found', () => {
  const LIST =
    'title,year,date\nRan,1985,2023-01-01\nSolaris,,2023-01-02\nBrazil,1986,2023-01-03\n=1+1,2000,2023-01-04\nFargo,1996,2023-01-05\n';

  it('are reported with their candidates', async () => {
    const bench = await withCatalog();
    const { missing, ambiguous } = await bench.importList(LIST, '--dry-run');
    expect([missing, ambiguous].map((some) => some.map(({ line }) => line))).toEqual([[4, 5], [3]]);
    expect(bench.said.slice(-5)).toEqual([
      'line 4: "Brazil" (1986) is not in the catalog; similar: brazil ("Brazil", 1985)',
      'line 5: "=1+1" (2000) is not in the catalog',
      'line 3: "Solaris" is ambiguous: it could be solaris-72 ("Solaris", 1972) or solaris-02 ("Solaris", 2002)',
      expect.stringContaining('--report FILE'),
      'dry run: favorites of ann: 2 added, 0 unchanged, 2 not in the catalog, 1 ambiguous',
    ]);
    expect(await bench.list()).toEqual([]);
  });

  it('take their places in the list when the corrected report is imported', async () => {
    const bench = await withCatalog();
    await bench.importList(LIST, `--report ${bench.pathOf('report.csv')}`);
    const report = readFileSync(bench.pathOf('report.csv'), 'utf8');
    expect(report).toContain(",'=1+1,");
    const corrected = report.replace('\n,ambiguous', '\nsolaris-72,ambiguous').replace('\n,missing', '\nbrazil,missing');
    expect(await bench.importList(corrected)).toMatchObject({ added: 2, unchanged: 2, missing: [{ title: '=1+1' }] });
    expect(await bench.list()).toEqual(['ran 2023-01-01', 'solaris-72 2023-01-02', 'brazil 2023-01-03', 'fargo 2023-01-05']);
  });

  it('include those whose ids contradict the catalog or each other', async () => {
    const bench = await withCatalog();
    const list = 'title,year,imdb,tmdb\nRan,1985,tt1,\nBrazil,1985,tt2,\nBrazil,1985,tt3,\nX,,tt0089881,275\n';
    expect(await bench.importList(list)).toMatchObject({
      found: 0,
      missing: [{ line: 2 }],
      ambiguous: [{ line: 3 }, { line: 4 }, { line: 5 }],
    });
  });
});

describe('a list that the person already has', () => {
  it('keeps its films, with their order, dates and devices', async () => {
    const bench = await withCatalog();
    const value = encodeAddedFrom({ zone: null, device: 'TV' }, null);
    const items = ['fargo', 'brazil'].map((item) => ({ item, value, writtenAtMs: Date.parse('2024-01-01') }));
    await lastValueFrom(bench.store.addAll({ table: 'favorites', row: 'ann', items }, callContext(bench.clock)));
    await bench.importList('title,date\nRan,2023-01-01\nBrazil,2023-01-02\nThe Matrix,2023-01-03\nRan,2023-01-04\n');
    expect(await bench.list()).toEqual(['fargo 2024-01-01 TV', 'ran 2023-01-01', 'brazil 2024-01-01 TV', 'matrix 2023-01-03']);
  });

  it('keeps a rating that is newer than the imported one', async () => {
    const bench = await withCatalog();
    await bench.importList('title,stars,date\nRan,1,2022-01-01\nBrazil,1,2024-01-01\n', '--table ratings');
    expect(await bench.importList(IMDB_RATINGS, '--round down')).toMatchObject({ added: 0, changed: 1, unchanged: 1 });
    expect(await bench.list('ratings')).toEqual(['ran 2023-05-01 4', 'brazil 2024-01-01 1']);
  });
});

it('skips the films that are undated or older than an erasure of the person', async () => {
  const bench = new FilmBench();
  const { store, clock } = bench;
  await bench.importCatalog('id,title\nran,Ran\nheat,Heat\nfargo,Fargo\n');
  await lastValueFrom(eraseUser({ store, clock, random: new SeededRandom(1) }, 'ann', () => callContext(clock)));
  clock.advance(60_000);
  const now = new Date(clock.wallMs()).toISOString();
  const file = `title,date\nRan,2020-01-01\nHeat,\nFargo,${now}\n`;
  for (const options of ['--dry-run', `--undated ${now}`])
    expect(await bench.importList(file, options)).toMatchObject({ found: 3, added: 1, unchanged: 0, erased: 2 });
  expect(await bench.list()).toEqual([expect.stringMatching(/^fargo /)]);
});

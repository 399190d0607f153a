/** Tests files exported by databases and programs, including files that were then edited by hand or saved from a spreadsheet. */
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { firstValueFrom } from 'rxjs';
import { afterAll, describe, expect, it } from 'vitest';
import { copied, copiedLists, type Lists, NOW_MS } from '../testing/copied-lists.js';
import { itemsIn } from '../testing/imported.js';
import type { FileOptions, FileSource } from './file-options.js';
import { fileSource } from './file-source.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-sources-'));
afterAll(() => rmSync(directory, { recursive: true }));

type Options = Partial<FileOptions>;
const open = async (content: string | Buffer, options: Options = {}): Promise<FileSource> => {
  const file = path.join(directory, 'lists');
  writeFileSync(file, content);
  utimesSync(file, 1_600_000_000, 1_600_000_000);
  return await fileSource(file, { nowMs: NOW_MS, ...options });
};
/** Reads the lists directly from the source, without copying them to a store. */
const read = async (content: string | Buffer, options?: Options): Promise<Lists> => {
  const source = await open(content, options);
  const lists: Record<string, string[]> = {};
  for (const [row, items] of Object.entries(await itemsIn(source, source.table))) {
    lists[row] = items.map(
      ({ item, writtenAtMs, value }) =>
        `${item} ${new Date(writtenAtMs).toISOString().replace('.000Z', 'Z')} ${Buffer.from(value).toString().slice(1)}`,
    );
  }
  source.close();
  return lists;
};
const refusal = async (content: string | Buffer, options?: Options): Promise<string> => {
  const { message } = await read(content, options).then(
    () => expect.unreachable('it was read'),
    (error: Error) => error,
  );
  return message.replaceAll(path.join(directory, 'lists'), 'FILE');
};

const CSV = `user,film,added at,device
ann,ran-1985,2022-01-13T13:04:09Z,Küche
bob,heat-1995,2022-02-17T22:10:30Z,
ann,alien-1979,2022-01-14T00:00:00Z,"TV, big"
`;
const LISTS: Lists = {
  ann: [
    'ran-1985 2022-01-13T13:04:09Z {"zone":null,"device":"Küche"}',
    'alien-1979 2022-01-14T00:00:00Z {"zone":null,"device":"TV, big"}',
  ],
  bob: ['heat-1995 2022-02-17T22:10:30Z {"zone":null,"device":null}'],
};
const lines = CSV.trim().split('\n');
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
const separated = (separator: string): string => CSV.replaceAll(/,(?! )/g, separator);
const [ann1, bob1, ann2] = [
  '{"user":"ann","film":"ran-1985","addedAt":"2022-01-13T13:04:09Z","device":"Küche"}',
  '{"device":null,"film":"heat-1995","user":"bob","addedAt":1645135830}',
  '{"user":"ann","film":"alien-1979","addedAt":{"$date":"2022-01-14T00:00:00Z"},"device":"TV, big"}',
];

describe('the same lists come from', () => {
  it.each<[string, string | Buffer, Options?]>([
    ['CSV', CSV],
    ['CSV with a byte-order mark and Windows line ends', `\uFEFF${CSV.replaceAll('\n', '\r\n')}`],
    ['CSV with the line ends of old Macs', CSV.replaceAll('\n', '\r')],
    ['UTF-16', utf16(`\uFEFF${separated('\t')}`), { dialect: 'csv' }],
    ['UTF-16 without a mark', utf16(CSV), { encoding: 'utf-16le' }],
    ['a file whose mark contradicts --encoding', `\uFEFF${CSV}`, { encoding: 'windows-1252' }],
    ['big-endian UTF-16', utf16(`\uFEFF${CSV}`).swap16()],
    ['Windows-1252', Buffer.from(CSV, 'latin1'), { encoding: 'windows-1252' }],
    ['semicolons', separated(';')],
    ['bars', separated('|'), { dialect: 'csv' }],
    [
      'semicolons with everything in quotes',
      separated(';')
        .replaceAll('"', '')
        .replaceAll(/[^;\n]+/g, '"$&"'),
    ],
    ['a first line that names the separator', `sep=;\n${separated(';')}`],
    ['gzip', gzipSync(CSV)],
    [
      'a title, empty rows and empty columns',
      `My films,,,,\n,,,,\n${lines.map((line, at) => (at === 0 ? `${line},` : `${line},,`)).join('\n,,,,\n\n')}\n,,,,\n`,
    ],
    [
      'other columns and names',
      `No;Movie ID;Device Name;Title;MEMBER;Date\n1;ran-1985;Küche;"Ran\n(乱)";ann;13.01.2022 13:04:09\n2;heat-1995;;Heat;bob;17.02.2022 22:10:30\n3;alien-1979;TV, big;Alien;ann;14.01.2022\n`,
    ],
    ['columns that the user names', CSV.replace('user,film', 'Kunde,Nummer'), { columns: { user: 'Kunde', film: 'nummer' } }],
    ['a file without a header', lines.slice(1).join('\n'), { header: ['user', 'film', 'date', 'device'] }],
    ['joined files', `${CSV}${CSV.replace('ann,ran-1985,2022-01-13T13:04:09Z,Küche\n', '')}`],
    [
      'positions',
      `film,user,rank,device,date\nalien-1979,ann,"2,5","TV, big",14/1/2022\nran-1985,ann,1,Küche,1/13/2022 1:04:09 PM\nheat-1995,bob,7,NULL,2/17/2022 10:10:30 PM\n`.replace(
        '14/1',
        '1/14',
      ),
    ],
    [
      'dates of another zone',
      CSV.replaceAll(/(T\S*)Z/g, '$1')
        .replace('2022-01-14T00:00:00', '2022-01-13T19:00')
        .replace('13:04:09', '08:04:09')
        .replace('22:10:30', '17:10:30'),
      { timeZone: 'America/New_York' },
    ],
    ['ids that are kept from a spreadsheet', CSV.replace('ann,ran', '"=""ann""",ran').replace('bob', "'bob")],
    ['JSON lines', [ann1, bob1, ann2].join('\n')],
    ['JSON lines in UTF-16 with empty lines', utf16(`\uFEFF${[ann1, '', bob1, ' ', ann2].join('\r\n')}`)],
    [
      'a table of a backup',
      `{"row":"bob","item":"heat-1995","writtenAt":"2022-02-17T22:10:30.000Z","value":{"zone":null,"device":null}}\n${ann1}\n${ann2}`,
    ],
    ['a JSON array', `[${[ann1, bob1, ann2].join(',\n')}]\n`],
    ['a JSON array on one line', JSON.stringify([ann1, bob1, ann2].map((text) => JSON.parse(text) as unknown))],
    [
      'a JSON array on many lines',
      JSON.stringify(
        [ann1, bob1, ann2].map((text) => JSON.parse(text) as unknown),
        null,
        2,
      ),
    ],
    [
      'a JSON array as mongoexport writes it with --pretty',
      `[${[ann1, bob1, ann2].map((text) => JSON.stringify(JSON.parse(text), null, '\t')).join(',\n')}]\n\n`,
    ],
  ])('%s', async (_, content, options) => expect(await read(content, options)).toEqual(LISTS));
});

it('a column is known by its name in Windows-1252', async () => {
  const options: Options = { columns: { device: 'Gerät' }, undatedMs: 0, encoding: 'windows-1252' };
  expect(await read(Buffer.from('user,film,Gerät\nann,a,TV', 'latin1'), options)).toEqual({
    ann: ['a 1970-01-01T00:00:00Z {"zone":null,"device":"TV"}'],
  });
});

it.each([
  ['windows-1252', '8096', '€–'],
  ['shift_jis', '9790', '乱'],
])('a text in %s keeps its characters', async (encoding, hex, device) => {
  const content = Buffer.concat([Buffer.from('user,film,device\nann,a,'), Buffer.from(hex, 'hex')]);
  expect(await read(content, { encoding, undatedMs: 0 })).toEqual({ ann: [expect.stringContaining(`"device":"${device}"`)] });
});

describe('a file is rejected, with the place and what helps:', () => {
  it.each<[string, string | Buffer, RegExp, Options?]>([
    [
      'a date with two meanings',
      'user,film,date\nann,a,2/2/2022\nann,b,1/2/2022\n',
      /^FILE, line 3: the date "1\/2\/2022" can have .* choose with --dates day-first or --dates month-first$/,
    ],
    [
      'dates that contradict each other',
      'user,film,date\nann,a,1/2/2022\nann,b,13/2/2022\nann,c,2/13/2022\n',
      /^FILE, line 4: the date "2\/13\/2022" does not have the day first, unlike other dates$/,
    ],
    [
      'dates under an unknown name',
      'user,film,note,Seit\nann,a,4.5,\nann,b,,05.01.2022\n',
      /^FILE, line 3: the column "Seit" has dates, but its name is not recognized: use it with --column date=NAME, or .* --undated 2024-12-31$/,
    ],
    ['a date in the future', 'user,film,date\nann,a,2031-01-02\n', /line 2: the date "2031-01-02" is in the future/],
    [
      'two columns for the film',
      'user,film,movie id\nann,a,b\n',
      /line 1: the columns "film" and "movie id" could both be the film: choose one with --column film=NAME/,
    ],
    [
      'no header',
      'ann,a\nbob,b\n',
      /^FILE has no header with columns for user, film\. It begins with "ann,a"\. .*--header user,film,date$/,
    ],
    ['a column that does not exist', CSV, /no header with columns for user, film, device/, { columns: { device: 'TV' } }],
    [
      'ratings or favorites',
      'user,film,rating\nann,a,5\n',
      /it can hold ratings or favorites: choose with --table ratings or --table favorites/,
    ],
    [
      'several errors',
      'user,film,date\nann,The Thing,2022-01-01\n,b,2022-01-01\nann,c,soon\nann,1.5,\n',
      /^FILE, line 2: the film "The Thing" is not a valid id: .*\nFILE, line 3: no user\nFILE, line 4: the date "soon" is not recognized: .*\nFILE, line 5: the film "1.5" looks like a number/,
    ],
    ['many errors', `user,film\n${'ann,x y\n'.repeat(9)}`, /^(FILE, line \d: .*\n){5}The rest was not checked\.$/],
    ['a rounded id', 'user,film\n1.23457E+12,a\n', /line 2: the user "1.23457E\+12" is a number that a spreadsheet has rounded/],
    ['a code page', Buffer.from(CSV, 'latin1'), /^FILE, line 2 is not valid UTF-8: .* --encoding NAME, such as windows-1252/],
    [
      'a code page that first shows late, in a column that is not imported',
      Buffer.from(`user,film,title\r\n${'ann,a,Ran\r\n'.repeat(60_000)}ann,b,Léon\r\n`, 'latin1'),
      /^FILE, line 60002 is not valid UTF-8/,
    ],
    ['UTF-16 without a mark', utf16('user,film\nann,a\n'), /^FILE, line 1 has NUL bytes, like UTF-16 .* --encoding .* utf-16le/],
    [
      'values without quotes',
      'user,film,title\nann,a,Good, bad\n',
      /line 2: 4 values, but the header has 3 names: put values that contain "," in quotes/,
    ],
    ['a quote without an end', 'user,film\nann,a\nann,"b\nbob,c\n', /line 3: a quote \("\) is opened here and never closed/],
    [
      'a film twice',
      'user,film,device\nann,a,TV\nann,a,Phone\n',
      /^FILE, line 2 and FILE, line 3 have the film "a" of "ann" with different data: .*--duplicates latest$/,
    ],
    [
      'an order that dates contradict',
      'user,film,date\nann,a,2022-01-02\nann,b,2022-01-01\n',
      /the films of "ann" are not in date order \(FILE, line 2 and FILE, line 3\).*--order dates/,
    ],
    ['a position that is missing', 'user,film,rank\nann,a,1\nann,b,\n', /line 3 has no position, but other films of "ann" do/],
    [
      'a number with two meanings',
      'user,film,seconds\nann,a,1.234\n',
      /line 2: the seconds "1.234" is ambiguous: .* --decimal comma or --decimal point/,
      { table: 'bookmarks' },
    ],
    [
      'bookmarks without known seconds',
      'user,film,position\nann,a,75\n',
      /line 2: no seconds column was found: specify it with --column seconds=NAME$/,
      { table: 'bookmarks' },
    ],
    ['a rating without stars', 'user,film,stars\nann,a,\n', /line 2: no stars$/, { table: 'ratings' }],
    [
      'half a star',
      'user,film,stars\nann,a,4.5\n',
      /line 2: stars: "4.5" is not a whole number from 1 to 5: add --round up or --round down/,
      { table: 'ratings' },
    ],
    [
      'a list that is too long',
      `user,film\n${Array.from({ length: 10_001 }, (_, at) => `ann,f${at}\n`).join('')}`,
      /the list of "ann" has 10001 films, but the maximum is 10000/,
    ],
    ['an empty file', '', /^FILE is empty$/],
    ['a header alone', 'user,film\n', /^FILE has no films$/],
    ['a spreadsheet', Buffer.from('504b030414', 'hex'), /^FILE is a spreadsheet or a zip archive: save it as CSV, or unpack it$/],
    ['half a gzip file', gzipSync(CSV.repeat(9)).subarray(0, 90), /^FILE is truncated/],
    ['other JSON', `${ann1}\n"x"\n`, /line 2: "\\"x\\"" is not a JSON object/],
    ['JSON that ends early', `${ann1}\n${bob1.slice(0, 30)}`, /line 2: .* is not a JSON object/],
    ['an unknown encoding', CSV, /--encoding "klingon" is unknown/, { encoding: 'klingon' }],
    ['an unknown time zone', CSV, /--time-zone "Mars" is unknown/, { timeZone: 'Mars' }],
    ['a time zone that may be British or Bangladeshi', CSV, /--time-zone "BST" is unknown/, { timeZone: 'BST' }],
  ])('%s', async (_, content, message, options) => expect(await refusal(content, options)).toMatch(message));

  it('what does not exist, or is a directory', async () => {
    await expect(fileSource(path.join(directory, 'none'), { nowMs: NOW_MS })).rejects.toThrow(/none cannot be read: ENOENT/);
    await expect(fileSource(directory, { nowMs: NOW_MS })).rejects.toThrow(/is not a file/);
  });
});

describe('the user decides', () => {
  it.each<[string, string, Options, Lists]>([
    [
      'what 1/2/2022 means',
      'user,film,date\nann,a,1/2/2022',
      { dates: 'month-first' },
      { ann: ['a 2022-01-02T00:00:00Z {"zone":null,"device":null}'] },
    ],
    [
      'the order of the lists',
      'user,film,date\nann,a,2022-01-02\nann,b,2022-01-01',
      { order: 'dates' },
      { ann: ['b 2022-01-01T00:00:00Z {"zone":null,"device":null}', 'a 2022-01-02T00:00:00Z {"zone":null,"device":null}'] },
    ],
    [
      'which of two films counts',
      'user,film,date,device\nann,a,2022-01-02,TV\nann,a,2022-01-01,Phone',
      { takesLatest: true },
      { ann: ['a 2022-01-02T00:00:00Z {"zone":null,"device":"TV"}'] },
    ],
    [
      'that an id is right',
      'user,film\nnull,1.5',
      { exactIds: true },
      { null: ['1.5 2020-09-13T12:26:40Z {"zone":null,"device":null}'] },
    ],
    [
      'that a column with dates is something else',
      'user,film,released\nann,a,1979-05-25',
      { undatedMs: 0 },
      { ann: ['a 1970-01-01T00:00:00Z {"zone":null,"device":null}'] },
    ],
    [
      'the date of films without one',
      'user,film\nann,a',
      { undatedMs: 0 },
      { ann: ['a 1970-01-01T00:00:00Z {"zone":null,"device":null}'] },
    ],
    [
      'the genre of films',
      'user,film\nann,a',
      { undatedMs: 0, genreOf: () => 'drama' },
      { ann: ['a 1970-01-01T00:00:00Z {"zone":null,"device":null,"genre":"drama"}'] },
    ],
    [
      'that it has ratings',
      'user,film,rating,date\nann,a,5,2022-01-02\nann,b,"1,0",2022-01-01',
      { table: 'ratings' },
      { ann: ['b 2022-01-01T00:00:00Z {"stars":1}', 'a 2022-01-02T00:00:00Z {"stars":5}'] },
    ],
    [
      'that it has bookmarks',
      'user,film,seconds,date\nann,a,75.9,2022-01-02\nann,b,1:02:03,2022-01-01',
      { table: 'bookmarks' },
      {
        ann: ['b 2022-01-01T00:00:00Z {"secondsWatched":3723,"last":1}', 'a 2022-01-02T00:00:00Z {"secondsWatched":75,"last":1}'],
      },
    ],
  ])('%s', async (_, content, options, expected) => expect(await read(content, options)).toEqual(expected));

  it('with what the file is said to mean', async () => {
    const source = await open('Member,Film,Date\nann,a,1/2/2022\nann,b,3/13/2022\nbob,a,');
    expect(source).toMatchObject({ table: 'favorites', lists: 2, films: 3 });
    expect(source.reading).toEqual([
      'columns: user = "Member", film = "Film", date = "Date"',
      '1/2/2024 means 2 January (line 3: "3/13/2022")',
      'dates without a time zone: UTC',
      'default date for 1 film: 2020-09-13T12:26:40.000Z',
    ]);
  });
});

it('the longest ids and devices survive the temporary file', async () => {
  const [user, device] = ['u'.repeat(128), '€'.repeat(128)];
  const films = Array.from({ length: 100 }, (_, at) => String(at).padStart(128, 'f'));
  const lists = await read(`user,film,date,device\n${films.map((film) => `${user},${film},1970-01-01,${device}\n`).join('')}`);
  expect(lists).toEqual({ [user]: films.map((film) => `${film} 1970-01-01T00:00:00Z {"zone":null,"device":"${device}"}`) });
});

describe('a copy from a file', () => {
  it('has the lists with their dates and order, in every store', async () => {
    expect(await copiedLists(await open(CSV))).toEqual(LISTS);
  });

  it('is complete for a file in many groups, and leaves alone what the file does not mention', async () => {
    const films = Array.from(
      { length: 20_000 },
      (_, at) => `user-${at % 100},film-${at},${new Date(1_600_000_000_000 + at * 1_000).toISOString()},${'x'.repeat(120)}`,
    );
    const source = await open(`user,film,date,device\n${films.join('\n')}`);
    const clock = new SimClock();
    const target = new MemoryListStore(clock);
    const context = {
      deadlineMs: Infinity,
      traceId: 't',
      priority: 'background',
      principal: { kind: 'service', name: 'test' },
    } as const;
    for (const row of ['user-7', 'zoe'])
      await firstValueFrom(
        target.write({ table: 'favorites', row, item: 'own', operation: { kind: 'add', value: Buffer.from(' ') } }, context),
      );
    const lists = await copied(source, target, clock, 'favorites');
    expect(Object.keys(lists)).toHaveLength(101);
    expect(lists['zoe']).toHaveLength(1);
    expect(lists['user-7']!.map((film) => film.split(' ')[0])).toEqual([
      'own',
      ...Array.from({ length: 200 }, (_, at) => `film-${7 + at * 100}`),
    ]);
    expect(lists['user-8']).toHaveLength(200);
  });
});

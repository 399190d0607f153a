/** A file is either imported exactly as written, or rejected with a message that gives the cause. */
import { gzipSync } from 'node:zlib';
import { ID_PATTERN } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { imported, importedFile } from '../testing/imported.js';

const UNDATED = '--undated 2020-01-01';
const listsOf = async (content: string | Buffer, options?: string) => (await importedFile(content, options)).lists;
const dated = (...dates: string[]): string => `user,film,date\n${dates.map((date, at) => `u,f${at},${date}`).join('\n')}`;
const datesOf = async (dates: string[], options = ''): Promise<string[]> =>
  (await listsOf(dated(...dates), `${options} --order rows`))['u']!.map((film) => film.split(' ')[1]!);

describe('an id', () => {
  const characters = Array.from({ length: 128 }, (_, code) => String.fromCharCode(code)).filter((one) =>
    ID_PATTERN.test(`a${one}`),
  );
  const ids = [...new Set(characters.flatMap((one) => [`${one}q`, `q${one}`, `${one}${one}q${one}${one}`]))];
  const expected = Object.fromEntries(ids.map((id) => [id, [`${id} 2020-01-01 (${id})/`]]));
  const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
  const encodings: [string, (text: string) => Buffer, string][] = [
    ['UTF-8', (text) => Buffer.from(text), ''],
    ['UTF-8 with a mark', (text) => Buffer.from(`\uFEFF${text}`), ''],
    ['gzipped UTF-8', (text) => gzipSync(text), ''],
    ['UTF-16LE', utf16, '--encoding utf-16le'],
    ['UTF-16LE with a mark', (text) => utf16(`\uFEFF${text}`), ''],
    ['UTF-16BE', (text) => utf16(text).swap16(), '--encoding utf-16be'],
    ['UTF-16BE with a mark', (text) => utf16(`\uFEFF${text}`).swap16(), ''],
    ['Windows-1252', (text) => Buffer.from(text, 'latin1'), '--encoding windows-1252'],
    ['Shift JIS', (text) => Buffer.from(text, 'latin1'), '--encoding shift_jis'],
  ];
  it.each(encodings)('keeps every allowed first and last character in %s', async (_, encode, options) => {
    expect(characters).toHaveLength(66);
    const rows = [['user', 'device', 'film'], ...ids.map((id) => [id, `(${id})/`, id])];
    const csv = [',', ';', '\t', '|'].flatMap((separator) =>
      ['', '"'].map((quote) => rows.map((cells) => cells.map((cell) => quote + cell + quote).join(separator)).join('\n')),
    );
    const json = ids.map((id) => JSON.stringify({ user: id, film: id, device: `(${id})/` })).join('\n');
    for (const text of [...csv, json]) expect(await listsOf(encode(text), `${UNDATED} ${options}`)).toEqual(expected);
  });

  it('is reported if a spreadsheet has padded or marked it', async () => {
    const { lists, reading } = await importedFile("user,film,device\n'007,a,None\n", UNDATED);
    expect(lists).toEqual({ '007': ['a 2020-01-01'] });
    expect(reading).toContain('spaces and spreadsheet marks around ids are removed (line 2: "\'007")');
    expect(reading).toContain('placeholders in the device column are ignored (line 2: "None")');
  });

  it('keeps the digits that it has in JSON', async () => {
    const json = '{"user":12345678901234567890,"film":1.10}\n{"user":1e3,"film":-0}';
    expect(await listsOf(json, `${UNDATED} --exact-ids`)).toEqual({
      '12345678901234567890': ['1.10 2020-01-01'],
      '1e3': ['-0 2020-01-01'],
    });
  });
});

describe('a date', () => {
  it.each<[string[], string, string[]]>([
    [['07.02.23', '07.11.2023'], '--dates month-first', ['2023-07-02', '2023-07-11']],
    [
      ['23/02/07', '23.02.08', '23-02-09', '23-Feb-10'],
      '--dates year-first',
      ['2023-02-07', '2023-02-08', '2023-02-09', '2023-02-10'],
    ],
    [['23-02-07'], '--dates day-first', ['2007-02-23']],
    [['07.02.2023'], '', ['2023-02-07']],
    [['07.02.23', '31.03.23'], '', ['2023-02-07', '2023-03-31']],
    [['07/02/23', '07/13/23'], '', ['2023-07-02', '2023-07-13']],
    [['820454400', '820454400000', '820454400000000', '820454400000000000'], '', Array.from({ length: 4 }, () => '1996-01-01')],
  ])('%j with "%s" is %j', async (dates, options, expected) => expect(await datesOf(dates, options)).toEqual(expected));

  it.each<[string[], string, RegExp]>([
    [['23/02/07', '23/04/18'], '', /line 2: the date "23\/02\/07" .* --dates day-first or --dates year-first$/m],
    [['23.02.07'], '', /--dates day-first or --dates year-first$/],
    [['98/02/07'], '', /--dates year-first$/],
    [['07.02.2023', '07.13.2023'], '', /--dates month-first/],
    [['07/02/2023'], '--dates year-first', /does not have the year first/],
    [['31.01.2023'], '--dates month-first', /does not have the month first/],
    [['2023-02-07 10:00 (EST)'], '', /is not recognized/],
    [['2023-02-07T10:00+45:00'], '', /is not recognized/],
    [['7 Feb 2023 1:04 PM PT'], '', /is not recognized/],
    [['23-Feb-07'], '', /choose with --dates day-first or --dates year-first$/],
    [['202302071000'], '', /is not recognized/],
    [['638113608000000000'], '', /is not recognized/],
  ])('%j with "%s" is rejected', async (dates, options, message) => expect(datesOf(dates, options)).rejects.toThrow(message));

  it('is found under a JSON key that is named loosely, and under no other key', async () => {
    const json = '{"user":"u","film":"a","kept_since":"2023-02-07"}\n{"user":"u","film":"b","created":"2019-01-01"}';
    expect(await listsOf(json, `--column date=KeptSince --order rows ${UNDATED}`)).toEqual({
      u: ['a 2023-02-07', 'b 2020-01-01'],
    });
  });

  it('is not ignored in a record that lacks the named key', async () => {
    const json = '{"user":"u","film":"a","date":"2021-03-05"}\n{"user":"u","film":"b","since":"2022-03-05"}';
    await expect(listsOf(json, '--column date=since')).rejects.toThrow(/line 1: the key "date" has a date, but .* lacks "since"/);
  });

  it('is found under a nested key, by the name that the error suggests', async () => {
    const json = '{"user":"u","film":"a","meta":{"listed":"2021-03-05"}}';
    await expect(listsOf(json)).rejects.toThrow('the key "meta.listed" has dates');
    expect(await listsOf(json, '--column date=meta.listed')).toEqual({ u: ['a 2021-03-05'] });
  });

  it.each([
    '{"user":"u","film":"a","since":"2023-02-07T10:00:00Z"}',
    '{"user":"u","film":"a","since":1675764000}',
    '{"user":"u","film":"a","since":{"$date":"2023-02-07T10:00:00Z"}}',
    '{"user":"u","film":"a","date":"2023-02-07"}\n{"user":"u","film":"b","since":"2023-02-08"}',
    'user,film,since\nu,a,1675764000',
    'user,film,since\nu,a,1675764000000',
    'user,film,since\nu,a,20230207',
    'user,film,since\nu,a,2024-01-05 13:04:09 CET',
    'user,film,since\nu,a,Fri Jan 05 13:04:09 CET 2024',
    'user,film,since\nu,a,05-JAN-24 01.04.09.000000 PM',
    'user,film,since\nu,a,/Date(1704459849000)/',
    'user,film,since\nu,a,2/17/2023',
    'user,film,since\nu,a,7. März 2023',
  ])('under an unknown name is asked about: %s', async (content) => {
    await expect(listsOf(content)).rejects.toThrow(
      /"since" has dates, but its name is not recognized: use it with --column date=NAME/,
    );
    expect(Object.keys(await listsOf(content, `${UNDATED} --order rows`))).toEqual(['u']);
  });
});

describe('a value', () => {
  const CQLSH = '2023-02-07 00:00:00.000+0000';
  it.each<[string, string, string?]>([
    [String.raw`"The 40\" set"`, 'The 40" set'],
    [String.raw`The 40\" set`, 'The 40" set'],
    [String.raw`"Set, 40\""`, 'Set, 40"'],
    [String.raw`"\"Big\", old"`, '"Big", old'],
    [String.raw`\"Big\" set`, '"Big" set'],
    [String.raw`up\\down`, String.raw`up\down`, '--dialect cqlsh'],
    [String.raw`"down\\"`, 'down\\', '--escapes backslash'],
    [String.raw`up\\down`, String.raw`up\\down`, '--escapes none'],
    [String.raw`HOME\den`, String.raw`HOME\den`],
    [String.raw`"den\"`, 'den\\'],
    [String.raw`"a\""b"`, String.raw`a\"b`],
    ['"Big" set', '"Big" set'],
  ])('written by cqlsh or a spreadsheet as %s is %s', async (written, device, options = '') => {
    const csv = `u,a,${CQLSH},${written}\r\nu,b,${CQLSH},"x,y"\r\n`;
    expect(await listsOf(csv, `--header user,film,date,device ${options}`)).toEqual({
      u: [`a 2023-02-07 ${device}`, 'b 2023-02-07 x,y'],
    });
  });

  it('of JSON is taken as it is', async () => {
    expect(await listsOf('{"user":"u","film":"a","device":"None"}', UNDATED)).toEqual({ u: ['a 2020-01-01 None'] });
    const bookmark = '{"user":"u","film":"a","seconds":12.345}';
    expect(await listsOf(bookmark, `${UNDATED} --table bookmarks --decimal comma`)).toEqual({ u: ['a 2020-01-01 12'] });
  });
});

describe('a file is rejected with the cause:', () => {
  const [CSV, JSON_LINE] = ['user,film\nu,a\n', '{"user":"u","film":"a"}\n'];
  it.each<[string, string, RegExp, string?]>([
    ['a truncated last row', 'user,film,device\nu,a,TV\nu,heat-19', /line 3: the file seems to be truncated/],
    ['concatenated files with different column orders', `${CSV}film,user\nb,v\n`, /line 3: this looks like a header/],
    ['a JSON key that no record has', JSON_LINE, /no record of FILE has the key "nope" of --column date/, '--column date=nope'],
    ['a date inside another JSON value', '{"user":"u","film":"a","meta":{"since":"2023-02-07"}}', /"meta.since" has dates/],
    ['a JSON key twice', '{"user":"u","film":"a","user":"v"}', /line 1: .* has a duplicate key/],
    ['a padded id in JSON', '{"user":"u ","film":"a"}', /the user "u " is not a valid id/],
    ['a reference of MongoDB', '{"user":{"$ref":"users","$id":"u"},"film":"a"}', /"user" is .*: expected a string or a number/],
    ['a JSON array without its end', `[${JSON_LINE}`, /FILE is truncated/],
    ['a JSON line without its end', `{"user":"u",\n${JSON_LINE.repeat(60_000)}`, /line 1: .* is not a JSON object/],
    [
      'a stray quote that would swallow a row',
      'user,film,device\nu,a,"TV\nv,b,"Phone"\n',
      /line 2: a quote \("\) is opened here/,
    ],
    ['backslashes with two meanings', 'user,film,device\nu,a,HOME\\tv\n', /line 2: .* --dialect csv .* --dialect cqlsh-single /],
    ['a header besides --header', 'user_id,movie_id\nu,a\n', /line 1: .* is a header/, '--header user,film'],
    ['rows above the header', 'v,b\nuser,film\nu,a\n', /line 1: .* above the header/],
    ['a marked id with --exact-ids', "user,film\n'u,a\n", /is not a valid id/, '--exact-ids'],
    ['--header for JSON', JSON_LINE, /--header applies only to CSV/, '--header user,film'],
    ['--order beside positions', 'user,film,rank\nu,a,1\n', /--order has no effect/, '--order dates'],
    ['--order for ratings', 'user,film,stars\nu,a,1\n', /--order applies only to favorites/, '--order rows --table ratings'],
    [
      'a column of another table',
      'user,film,n\nu,a,1\n',
      /--column stars does not apply to favorites/,
      '--column stars=n --table favorites',
    ],
    ['a column that is named twice', CSV, /--column film is given twice/, '--column film=user --column film=film'],
    ['--undated in the future', CSV, /--undated "2999-01-01" is in the future/, '--undated 2999-01-01'],
  ])('%s', async (_, content, message, options) => expect(listsOf(content, options)).rejects.toThrow(message));
});

describe('a record past a limit is rejected quickly:', () => {
  /** Builds a huge gzip file cheaply. Gzip members can be concatenated, so 1 MiB is compressed once and then repeated. */
  const huge = (start: string, filler: string): Buffer =>
    Buffer.concat([gzipSync(start), ...Array<Buffer>(1_024).fill(gzipSync(filler.repeat(2 ** 20 / filler.length)))]);
  const nested = (depth: number): string => `{"user":"u","film":"a","x":${'['.repeat(depth - 1)}${']'.repeat(depth - 1)}}`;
  it.each<[string, () => string | Buffer, RegExp]>([
    ['1 GB of spaces', () => huge('user,film\n', ' '), /^FILE, line 2: the record is larger than 1 MiB$/],
    ['1 GB in one value', () => huge('user,film\nu,', 'x'), /^FILE, line 2: the record is larger than 1 MiB$/],
    ['1 GB in the first line', () => huge('', 'x'), /^FILE, line 1: the record is larger than 1 MiB$/],
    ['1 GB of separators', () => huge('user,film\n', ','), /^FILE, line 2: the record has more than 16384 values$/],
    ['1 GB after a quote', () => huge('user,film\nu,"', 'x\n'), /^FILE, line 2: the record is larger than 1 MiB.*quote/],
    ['1 GB of a JSON text', () => huge('{"user":"', 'x'), /^FILE, line 1: the record is larger than 1 MiB$/],
    ['1 GB of spaces in JSON', () => huge('{"user":"u","film":"a"}\n', ' '), /^FILE, line 2: the record is larger than 1 MiB$/],
    ['deep JSON', () => nested(33), /^FILE, line 1: the record is nested more than 32 levels deep$/],
    ['very deep JSON', () => nested(5_000_000), /^FILE, line 1: the record is nested more than 32 levels deep$/],
    ['spaces inside an id', () => `user,film\nu, a${' '.repeat(1_000_000)}b\n`, /is not a valid id/],
    ['brackets as a date', () => dated('('.repeat(1_000_000)), /is not recognized/],
  ])('%s', { timeout: 10_000 }, async (_, content, message) => expect(listsOf(content())).rejects.toThrow(message));

  it('but not one at the limit, nor a long JSON array on one line', async () => {
    expect(await listsOf(nested(32), UNDATED)).toEqual({ u: ['a 2020-01-01'] });
    expect(await listsOf(`user,film,note\nu,a,${'x'.repeat(2 ** 20 - 4)}\n`, UNDATED)).toEqual({ u: ['a 2020-01-01'] });
    const array = JSON.stringify(['a', 'b', 'c'].map((film) => ({ user: 'u', film, note: 'x'.repeat(600_000) })));
    expect((await listsOf(array))['u']).toHaveLength(3);
  });
});

it.each([' redis://u:secret@h', 'jdbc:cassandra://u:secret@h/k.t', 'redis://h?password=a&secret'])(
  'the password in the malformed URL "%s" is not printed',
  async (url) => {
    const message = await imported(url, url.startsWith('redis') ? '--key-pattern f:{user}' : '').catch(String);
    expect(message).toMatch(/expected/);
    expect(message).not.toContain('secret');
  },
);

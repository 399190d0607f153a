import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { CallContext } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { aFilm, catalogWrites } from '@app/films/testing';
import { SimClock } from '@app/time';
import { firstValueFrom } from 'rxjs';
import { afterAll, describe, expect, it } from 'vitest';
import { itemsIn, sourceOptions } from '../testing/imported.js';
import { catalogGenres } from './catalog-genres.js';
import { type OpenedSource, openSource } from './open-source.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-sources-'));
afterAll(() => rmSync(directory, { recursive: true }));
const clock = new SimClock(Date.parse('2024-06-01'));
const context: CallContext = {
  deadlineMs: Infinity,
  traceId: 't',
  priority: 'background',
  principal: { kind: 'service', name: 'test' },
};

const open = async (
  content: string,
  line: string,
  ports: Parameters<typeof openSource>[2] = { clock },
): Promise<OpenedSource> => {
  const file = path.join(directory, 'lists.csv');
  writeFileSync(file, content);
  return openSource(file, sourceOptions(line), ports);
};

describe('a source on the command line', () => {
  it('is a file with options', async () => {
    const line =
      '--column user=Kunde --column film=Nr --dates month-first --time-zone Europe/Berlin --order dates --undated 2024-01-01';
    const { source, ...about } = await open('Kunde;Nr;Datum;Date\nann;a;;1/2/2024\nann;b;;\nann;c;;1/1/2023', line);
    expect(about).toMatchObject({
      table: 'favorites',
      reading: [
        '3 films in 1 list',
        'columns: user = "Kunde", film = "Nr", date = "Date"',
        '1/2/2024 means 2 January',
        'dates without a time zone: Europe/Berlin',
        'default date for 1 film: 2024-01-01T00:00:00.000Z',
      ],
    });
    const { ann: items = [] } = await itemsIn(source, 'favorites');
    expect(items.map(({ item, writtenAtMs }) => `${item} ${new Date(writtenAtMs).toISOString()}`)).toEqual([
      'c 2022-12-31T23:00:00.000Z',
      'b 2024-01-01T00:00:00.000Z',
      'a 2024-01-01T23:00:00.000Z',
    ]);
  });

  it('has the genres of the catalog', async () => {
    const store = new MemoryListStore(new SimClock());
    for (const request of catalogWrites([aFilm('emma-1996', { genre: 'Romantic Comedy' })]))
      await firstValueFrom(store.write(request, context));
    const genreOf = await firstValueFrom(catalogGenres(store, () => context));
    const { source } = await open('user,film\nann,emma-1996\nann,new', '', { clock, genreOf });
    const { ann: items = [] } = await itemsIn(source, 'favorites');
    expect(items.map(({ value }) => Buffer.from(value).toString())).toEqual([
      '\u0001{"zone":null,"device":null,"genre":"romantic-comedy"}',
      '\u0001{"zone":null,"device":null}',
    ]);
  });
});

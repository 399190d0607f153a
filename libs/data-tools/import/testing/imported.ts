/** Opens a source as the command line does, and returns what it would copy. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Item } from '@app/contracts';
import { pacedScan } from '@app/paced-scan';
import { map } from 'rxjs';
import { importSyntax } from '../../../../apps/cli/src/commands/import.js';
import { type OpenedSource, openSource, type SourceOptions, type SourcePorts } from '../sources/open-source.js';

export interface Imported {
  /** For each user, one `film date value` string per film. The value is the device, the seconds or the stars. */
  readonly lists: Readonly<Record<string, readonly string[]>>;
  readonly reading: readonly string[];
}

const clock = { wallMs: (): number => Date.parse('2025-06-01') };

/** Parses the options of `triptych import`, separated by spaces. */
export const sourceOptions = (options: string): SourceOptions =>
  importSyntax()
    .exitOverride()
    .parse(['source', ...options.split(' ').filter(Boolean)], { from: 'user' })
    .opts();

/** @param options command-line options, separated by spaces */
export async function imported(from: string, options = '', ports: Partial<SourcePorts> = {}): Promise<Imported> {
  const { source, table, reading } = await openSource(from, sourceOptions(options), { clock, ...ports });
  try {
    const lists = Object.entries(await itemsIn(source, table)).map(([row, items]) => [row, items.map(itemText)]);
    return { lists: Object.fromEntries(lists), reading };
  } finally {
    source.close();
  }
}

/** Returns each user's items. */
export async function itemsIn(source: OpenedSource['source'], table: string): Promise<Record<string, readonly Item[]>> {
  const lists: [string, readonly Item[]][] = [];
  if ('listsIn' in source) {
    for (let group = 0; group < source.groupCount; group++)
      for (const list of source.listsIn(group)) lists.push([list.row, list.items()]);
    return Object.fromEntries(lists);
  }
  const context = (): never => undefined as never;
  await pacedScan({ engine: source, context }, { table, part: 0, parts: 1 }, ({ row }) =>
    source.list({ table, row, limit: 500 }, context()).pipe(map(({ items }) => [row, items] as [string, readonly Item[]])),
  ).forEach((list) => lists.push(list));
  return Object.fromEntries(lists);
}

/** Like `imported`, for a temporary file with this content. Error messages refer to the file as FILE. */
export async function importedFile(content: string | Buffer, options = '', ports: Partial<SourcePorts> = {}): Promise<Imported> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-import-'));
  const file = path.join(directory, 'lists');
  writeFileSync(file, content);
  try {
    return await imported(file, options, ports);
  } catch (error) {
    (error as Error).message = (error as Error).message.replaceAll(file, 'FILE');
    throw error;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export const itemText = ({ item, writtenAtMs, value }: Item): string =>
  `${item} ${dateText(writtenAtMs)} ${valueText(value)}`.trimEnd();

const dateText = (ms: number): string => new Date(ms).toISOString().replace('T00:00:00.000Z', '').replace('.000Z', 'Z');

function valueText(value: Uint8Array): string {
  const { device, secondsWatched, stars } = JSON.parse(Buffer.from(value).toString().slice(1)) as Record<
    string,
    string | number | null
  >;
  return String(device ?? secondsWatched ?? stars ?? '');
}
